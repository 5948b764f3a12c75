"""COPY FROM and COPY TO of our cqlsh beside the original one, with the same rows and the same node, in turns."""

import argparse
import os
import pathlib
import re
import statistics
import subprocess
import sys
import tempfile

import report
from servers import ROOT, Ilion

COLUMNS = "k, name, v, at, ok"
TABLE = "CREATE TABLE copies.t (k int PRIMARY KEY, name text, v double, at timestamp, ok boolean)"


def write_rows(path: pathlib.Path, rows: int) -> None:
    with path.open("w") as f:
        for i in range(rows):
            f.write(f"{i},name {i},{i * 1.37:.6f},2024-01-{i % 28 + 1:02d} 10:20:{i % 60:02d}.{i % 1000:03d}+0000,"
                    f"{'True' if i % 2 else 'False'}\n")


def install_original(folder: str) -> list[str]:
    """From the package registry."""
    subprocess.run([sys.executable, "-m", "venv", folder], check=True)
    subprocess.run([f"{folder}/bin/pip", "install", "-q", "cqlsh"], check=True)
    return [f"{folder}/bin/python", "-m", "cqlshlib"]


def make_table(program: list[str], node: Ilion) -> None:
    subprocess.run([*program, "127.0.0.1", str(node.native), "-e", "CREATE KEYSPACE copies WITH "
                    f"replication = {{'class': 'SimpleStrategy', 'replication_factor': 1}}; {TABLE}"], check=True)


def copy(program: list[str], node: Ilion, what: str, rows: int, folder: str) -> float:
    """Rows per second, as the program itself counts them."""
    done = subprocess.run([*program, "127.0.0.1", str(node.native), "-e", what], capture_output=True, text=True,
                          cwd=folder, env=dict(os.environ, HOME=folder))
    found = re.search(r"\n(\d+) rows \w+ .* ([\d.]+) seconds", done.stdout.replace("\r", "\n"))
    assert found and int(found[1]) == rows, done
    minutes = re.search(r"([1-9]\d*) minute", done.stdout)
    return rows / (float(found[2]) + 60 * int(minutes[1] if minutes else 0))


def main() -> int:
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("--rows", type=int, default=1_000_000, help="that ours copies; the original copies a tenth")
    p.add_argument("--turns", type=int, default=3)
    p.add_argument("--write", metavar="FILE", help="also put the result into this file")
    args = p.parse_args()
    conditions = report.Conditions()
    rates: dict[tuple[str, str], list[float]] = {}
    with tempfile.TemporaryDirectory() as folder:
        shells = {"ours": ([os.path.join(ROOT, "bin/cqlsh")], args.rows),
                  "original": (install_original(os.path.join(folder, "original")), args.rows // 10)}
        node = Ilion(pinned=False).wait()
        for name, (_, rows) in shells.items():
            write_rows(pathlib.Path(folder, f"{name}.csv"), rows)
        make_table(shells["ours"][0], node)
        for _ in range(args.turns):
            for name, (program, rows) in shells.items():
                for way in f"FROM '{name}.csv'", "TO 'out.csv'":
                    rate = copy(program, node, f"COPY copies.t ({COLUMNS}) {way}", rows, folder)
                    rates.setdefault((name, way.split()[0]), []).append(rate)
                subprocess.run([*shells["ours"][0], "127.0.0.1", str(node.native), "-e", "TRUNCATE copies.t"], check=True)
        node.close()
    medians = {key: statistics.median(r) for key, r in rates.items()}
    rows_ = [(f"COPY {way}", f"{medians['ours', way]:,.0f}", f"{medians['original', way]:,.0f}",
              f"{medians['ours', way] / medians['original', way]:.1f}", "10",
              medians["ours", way] >= 10 * medians["original", way]) for way in ("FROM", "TO")]
    text = (f"Rows per second, medians of {args.turns} turns, measured by `bench/run copy` {conditions.text()}.\n\n"
            + report.table(["", "ours", "the original cqlsh", "ratio", "goal"], rows_))
    report.publish("COPY FROM and COPY TO", text, args.write)
    return 0


if __name__ == "__main__":
    sys.exit(main())
