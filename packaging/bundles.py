"""bundles.py BUILD WORK DIST KIND...: writes the archive, the wheel and the image for scripts/package."""
import pathlib
import sys

from archive import make_tree, write_archive
from image import make_root, write_image
from python_wheel import write_wheel


def main(build: pathlib.Path, work: pathlib.Path, dist: pathlib.Path, kinds: list[str]) -> None:
    home = work / 'home'
    make_tree(build, home)
    if 'archive' in kinds:
        print(write_archive(home, dist), flush=True)
    if 'wheel' in kinds:
        print(write_wheel(home, work / 'wheel', dist), flush=True)
    if 'image' in kinds:
        make_root(home, work / 'root')
        print(write_image(work / 'root', dist))


if __name__ == '__main__':
    main(pathlib.Path(sys.argv[1]), pathlib.Path(sys.argv[2]), pathlib.Path(sys.argv[3]), sys.argv[4:])
