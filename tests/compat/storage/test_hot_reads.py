"""The shortcuts of reads, hot rows and a few columns out of many, against a model under flushes and compactions."""
import random

import pytest
from admin_client import nodetool
from driver import connected

COLUMNS = [f'c{i}' for i in range(40)]


@pytest.mark.parametrize('seed', range(2))
def test_reads_agree_with_a_model(node, seed):
    rng, rows = random.Random(seed), {}  # (k, c) -> column -> value; '' is the marker of an INSERT
    with connected(node) as session:
        run = session.execute
        run(f"CREATE KEYSPACE hot{seed} WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': 1}}")
        run(f'USE hot{seed}')
        run(f'CREATE TABLE t (k int, c int, {" int, ".join(COLUMNS)} int, PRIMARY KEY (k, c))')

        def change(k, c, step):
            names, kind = rng.sample(COLUMNS[:6] if step % 2 else COLUMNS, rng.choice([1, 2, 6])), rng.randrange(12)
            where = f'WHERE k = {k} AND c = {c}'
            if kind < 3:
                run(f'INSERT INTO t (k, c, {", ".join(names)}) VALUES ({k}, {c}{f", {step}" * len(names)})')
                rows.setdefault((k, c), {}).update(dict.fromkeys(['', *names], step))
            elif kind < 7:
                run(f'UPDATE t SET {", ".join(f"{n} = {step}" for n in names)} {where}')
                rows.setdefault((k, c), {}).update(dict.fromkeys(names, step))
            elif kind < 9:
                run(f'DELETE {", ".join(names)} FROM t {where}')
                rows[k, c] = {n: v for n, v in rows.get((k, c), {}).items() if n not in names}
            else:
                bound, gone = [(f' AND c = {c}', [c]), (f' AND c >= {c}', range(c, 3)), ('', range(3))][kind - 9]
                run(f'DELETE FROM t WHERE k = {k}{bound}')
                rows.update({(k, g): {} for g in gone})

        for step in range(300):
            change(rng.randrange(8), rng.randrange(3), step)
            if step % 25 == 24:
                assert nodetool(node, 'compact' if step % 100 == 99 else 'flush', f'hot{seed}').returncode == 0
            if step == 160:
                run('TRUNCATE t')
                rows.clear()
            for _ in range(3):
                k, c, name = rng.randrange(8), rng.randrange(3), rng.choice(COLUMNS[:6])
                expected = [(x, rows[k, x].get(name)) for x in range(3) if rows.get((k, x))]
                assert list(run(f'SELECT c, {name} FROM t WHERE k = {k} AND c = {c}')) == [e for e in expected if e[0] == c]
            assert list(run(f'SELECT c, {name} FROM t WHERE k = {k} LIMIT 2')) == expected[:2]
