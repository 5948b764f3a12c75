"""The command line that the Python scripts share."""
import argparse
import pathlib
import sys


def argument_parser(description: str | None) -> argparse.ArgumentParser:
    """A parser that answers --help and --version."""
    version = (pathlib.Path(__file__).resolve().parents[1] / 'VERSION').read_text().strip()
    parser = argparse.ArgumentParser(prog='scripts/' + pathlib.Path(sys.argv[0]).name, description=description,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--version', action='version', version=f'%(prog)s (Ilion) {version}')
    return parser
