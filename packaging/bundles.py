"""bundles.py BUILD WORK DIST KIND...: writes the archive, the wheel and the image for scripts/package."""
import pathlib
import sys

from archive import ROOT, make_tree, write_archive
from image import make_root, write_image
from python_wheel import write_wheel
from system import System


def main(build: pathlib.Path, work: pathlib.Path, dist: pathlib.Path, kinds: list[str]) -> None:
    home = work / 'home'
    system = System(ROOT / 'build-arm64-root', 'aarch64') if kinds == ['arm64'] else System()
    make_tree(build, home, system)
    if 'archive' in kinds or 'arm64' in kinds:
        print(write_archive(home, dist, system), flush=True)
    if 'wheel' in kinds:
        print(write_wheel(home, work / 'wheel', dist), flush=True)
    if 'image' in kinds:
        make_root(home, work / 'root')
        print(write_image(work / 'root', dist))


if __name__ == '__main__':
    main(pathlib.Path(sys.argv[1]), pathlib.Path(sys.argv[2]), pathlib.Path(sys.argv[3]), sys.argv[4:])
