"""What the generators of the manual's reference pages share."""
import argparse
import ast
import pathlib
import subprocess
import sys
from collections.abc import Iterable
from typing import Any

from common import argument_parser

ROOT = pathlib.Path(__file__).resolve().parents[2]


def page_parser(description: str | None) -> argparse.ArgumentParser:
    parser = argument_parser(description)
    parser.add_argument('--check', action='store_true', help='only fail if the page is out of date')
    return parser


def read_rows(table: str, macros: list[str]) -> list[Any]:
    """The rows of a .def file. The macros must turn each into a Python literal and a comma."""
    rows = subprocess.run(['cpp', '-P', f'-I{ROOT}', *macros, str(ROOT / table)], check=True,
                          stdout=subprocess.PIPE, text=True).stdout
    return list(ast.literal_eval(f'[{rows}]'))


def grouped(pairs: Iterable[tuple[str, str]]) -> list[list[str]]:
    """Joins the names that have the same text, and omits those without any."""
    names: dict[str, list[str]] = {}
    for name, text in pairs:
        names.setdefault(text, []).append(name)
    return [[', '.join(group), text] for text, group in names.items() if text]


def definitions(rows: list[list[str]]) -> str:
    """A list of terms with their meanings, for those that are too few for a table."""
    return ''.join(f'- {term}: {meaning}\n' for term, meaning in rows)


def table(heads: list[str], rows: list[list[str]]) -> str:
    lines = [heads, ['---'] * len(heads), *([cell.replace('|', '\\|') for cell in row] for row in rows)]
    return ''.join(f'| {" | ".join(line)} |\n' for line in lines)


def publish(page: str, text: str, check: bool) -> None:
    if not check:
        (ROOT / page).write_text(text)
    elif (ROOT / page).read_text() != text:
        sys.exit(f'{page} is out of date: run scripts/{pathlib.Path(sys.argv[0]).name}')
