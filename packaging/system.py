"""Copies files of a Debian system into a bundle, with the libraries that they need and their licenses."""
import dataclasses
import pathlib
import platform
import re
import shutil
import subprocess


def output_of(*command: object) -> str:
    return subprocess.run([str(word) for word in command], check=True, text=True, stdout=subprocess.PIPE).stdout


def loader_of(program: pathlib.Path) -> pathlib.Path:
    return pathlib.Path(re.findall(r'program interpreter: (.*)\]', output_of('readelf', '--program-headers', program))[0])


@dataclasses.dataclass(frozen=True)
class System:
    """This Debian system, or the root that scripts/build-arm64 has unpacked."""

    root: pathlib.Path = pathlib.Path('/')
    machine: str = platform.machine()

    @property
    def triplet(self) -> str:
        return f'{self.machine}-linux-gnu'

    def path(self, name: object) -> pathlib.Path:
        return self.root / str(name).lstrip('/')

    def library(self, name: str) -> pathlib.Path:
        for directory in 'usr/lib', 'lib':
            if (path := self.root / directory / self.triplet / name).exists():
                return path
        raise SystemExit(f'{self.root} has no library {name}')

    def query(self, *arguments: str) -> str:
        return subprocess.run(['dpkg-query', f'--admindir={self.root}/var/lib/dpkg', *arguments],
                              text=True, capture_output=True).stdout

    def package_of(self, path: pathlib.Path) -> str:
        """dpkg lists a file under /lib or /usr/lib, which may be one directory."""
        name = f'/{path.resolve().relative_to(self.root)}'
        found = self.query('--search', name, name.removeprefix('/usr'))
        owners = [line for line in found.splitlines() if not line.startswith('diversion')]
        if not owners:
            raise SystemExit(f'{path} belongs to no Debian package, so its license is unknown')
        return re.split('[:,]', owners[0])[0]


class Bundle:
    """A directory with lib/ for the libraries and licenses/ for the notices."""

    def __init__(self, home: pathlib.Path, system: System):
        self.home, self.system = home, system

    def add(self, source: pathlib.Path, target: pathlib.Path) -> None:
        """Copies a file or a directory, and its package's license."""
        target.parent.mkdir(parents=True, exist_ok=True)
        if source.is_dir():
            shutil.copytree(source, target, ignore=shutil.ignore_patterns('right', 'posix', 'localtime'))
            source = next(path for path in sorted(source.rglob('*')) if path.is_file() and path.suffix != '.cache')
        else:
            shutil.copy(source, target)
        self.add_license(self.system.package_of(source))

    def add_libraries(self, program: pathlib.Path) -> None:
        for name in re.findall(r'NEEDED.*\[(.*)\]', output_of('readelf', '--dynamic', program)):
            if not name.startswith('ld-linux') and not (self.home / 'lib' / name).exists():
                self.add(self.system.library(name), self.home / 'lib' / name)
                self.add_libraries(self.home / 'lib' / name)

    def add_license(self, package: str) -> None:
        """Also for a package that is linked statically."""
        licenses = self.home / 'licenses'
        if not licenses.exists():
            shutil.copytree('/usr/share/common-licenses', licenses / 'common-licenses')
            (licenses / 'VERSIONS').write_text(
                '# The bundled Debian packages: name, version, source package and its version. The sources are at\n'
                '# https://snapshot.debian.org/. A copyright file may refer to common-licenses, which is beside it.\n')
        notice = licenses / f'{package}.copyright'
        if notice.exists():
            return
        shutil.copy(self.system.path(f'usr/share/doc/{package}/copyright'), notice)
        versions = self.system.query('-W', '-f', '${Package} ${Version} ${source:Package} ${source:Version}\n', package)
        with open(licenses / 'VERSIONS', 'a') as file:
            print(versions.splitlines()[0], file=file)
