#!/usr/bin/env python3
"""Writes the C table of static files (files.h): embed.py OUTPUT SOURCE_ROOT FILE..."""
import pathlib
import sys

TYPES = {
    '.css': 'text/css; charset=utf-8',
    '.html': 'text/html; charset=utf-8',
    '.js': 'text/javascript; charset=utf-8',
    '.json': 'application/json',
    '.png': 'image/png',
    '.svg': 'image/svg+xml',
}


def row(root: pathlib.Path, file: pathlib.Path) -> str:
    if file.suffix not in TYPES:
        sys.exit(f'{file}: no content type for {file.suffix}; add one to {__file__}')
    content = file.read_bytes()
    literal = ''.join(f'\\{byte:o}' for byte in content)
    return f'    {{"/{file.relative_to(root)}", "{TYPES[file.suffix]}", "{literal}", {len(content)}}},\n'


def main() -> None:
    output, root, *files = (pathlib.Path(argument).resolve() for argument in sys.argv[1:])
    rows = ''.join(row(root, file) for file in files)
    output.write_text(f'#include "server/admin/files.h"\n\nconst static_file static_files[] = {{\n{rows}    {{0}}}};\n')


if __name__ == '__main__':
    main()
