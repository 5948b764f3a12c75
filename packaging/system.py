"""Copies files of this Debian system into a bundle, with the libraries that they need and their licenses."""
import pathlib
import re
import shutil
import subprocess
import sysconfig

LIBRARIES = pathlib.Path('/usr/lib', sysconfig.get_config_var('MULTIARCH'))


def output_of(*command: object) -> str:
    return subprocess.run([str(word) for word in command], check=True, text=True, stdout=subprocess.PIPE).stdout


def loader_of(program: pathlib.Path) -> pathlib.Path:
    return pathlib.Path(re.findall(r'program interpreter: (.*)\]', output_of('readelf', '--program-headers', program))[0])


def package_of(path: pathlib.Path) -> str:
    """dpkg lists a file under /lib or /usr/lib, which are one directory."""
    real = path.resolve()
    names = [str(real), str(real).removeprefix('/usr')]
    found = subprocess.run(['dpkg-query', '--search', *names], text=True, capture_output=True).stdout
    owners = [line for line in found.splitlines() if not line.startswith('diversion')]
    if not owners:
        raise SystemExit(f'{path} belongs to no Debian package, so its license is unknown')
    return re.split('[:,]', owners[0])[0]


class Bundle:
    """A directory with lib/ for the libraries and licenses/ for the notices."""

    def __init__(self, home: pathlib.Path):
        self.home = home

    def add(self, source: pathlib.Path, target: pathlib.Path) -> None:
        """Copies a file or a directory, and its package's license."""
        target.parent.mkdir(parents=True, exist_ok=True)
        if source.is_dir():
            shutil.copytree(source, target, ignore=shutil.ignore_patterns('right', 'posix', 'localtime'))
            source = next(path for path in sorted(source.rglob('*')) if path.is_file() and path.suffix != '.cache')
        else:
            shutil.copy(source, target)
        self.add_license(package_of(source))

    def add_libraries(self, program: pathlib.Path) -> None:
        for name, path in re.findall(r'(\S+) => (/\S+)', output_of('ldd', program)):
            if not (self.home / 'lib' / name).exists():
                self.add(pathlib.Path(path), self.home / 'lib' / name)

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
        shutil.copy(f'/usr/share/doc/{package}/copyright', notice)
        versions = output_of('dpkg-query', '-W', '-f', '${Package} ${Version} ${source:Package} ${source:Version}\n', package)
        with open(licenses / 'VERSIONS', 'a') as file:
            print(versions.splitlines()[0], file=file)
