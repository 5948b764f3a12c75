#!/usr/bin/env python3
"""Writes the C table of static files (files.h): embed.py OUTPUT DEPFILE DIRECTORY [FILE...]

The table holds the files in and below the directory and the further ones, each as /web/NAME.
"""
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


def row(file: pathlib.Path) -> str:
    content = file.read_bytes()
    literal = ''.join(f'\\{byte:o}' for byte in content)
    return f'    {{"/web/{file.name}", "{TYPES[file.suffix]}", "{literal}", {len(content)}}},\n'


def main() -> None:
    output, depfile, directory, *further = map(pathlib.Path, sys.argv[1:])
    files = sorted(file for file in directory.rglob('*') if file.suffix in TYPES and file.is_file())
    rows = ''.join(map(row, files + further))
    output.write_text(f'#include "server/admin/endpoints/files.h"\n\nconst static_file static_files[] = {{\n{rows}    {{0}}}};\n')
    # A directory's own time changes when a file is added.
    inputs = ' '.join(str(path).replace(' ', '\\ ') for path in sorted({*files, *(file.parent for file in files)}))
    depfile.write_text(f'{output}: {inputs}\n')


if __name__ == '__main__':
    main()
