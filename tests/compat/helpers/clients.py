"""Unmodified clients of other languages: fetched by name, kept in a cache, run as programs.

Fetched things live under build/clients (or $ILION_CLIENT_CACHE). A client that cannot be had
makes its tests skip with the reason, never pass. A client program takes HOST PORT STAGE and
prints one JSON document, which tests judge.
"""
import contextlib
import fcntl
import functools
import json
import logging
import os
import pathlib
import re
import shutil
import subprocess

import pytest

HERE = pathlib.Path(__file__).resolve().parent
PROGRAMS = HERE.parent / 'clients'
CACHE = pathlib.Path(os.environ.get('ILION_CLIENT_CACHE', HERE.parents[2] / 'build' / 'clients'))
FETCH_S = 90
# For the Python driver's Cluster: its five seconds are too few for a machine that has much to do.
PATIENT = {'connect_timeout': 60, 'control_connection_timeout': 60}


def rss_kib(pid):
    """Resident memory now, and its peak."""
    found = {}
    for line in pathlib.Path(f'/proc/{pid}/status').read_text().splitlines():
        name, _, rest = line.partition(':')
        if name in ('VmRSS', 'VmHWM'):
            found[name] = int(rest.split()[0])
    return found['VmRSS'], found['VmHWM']


@contextlib.contextmanager
def _locked(home):
    """Tests run in several processes, and none may use a directory of the cache while another fills it."""
    home.parent.mkdir(parents=True, exist_ok=True)
    with open(f'{home}.lock', 'w') as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def _fetch(command, what, **options):
    """None, or why it could not be had."""
    try:
        done = subprocess.run(command, capture_output=True, text=True, timeout=FETCH_S,
                              stdin=subprocess.DEVNULL, **options)
    except subprocess.TimeoutExpired:
        return f'{what} could not be fetched within {FETCH_S} s'
    if done.returncode:
        lines = (done.stderr.strip() or done.stdout.strip()).splitlines()
        why = next((line for line in lines if re.search('error|ERR!', line, re.I)),
                   (lines or ['?'])[-1])
        return f'{what} could not be fetched: {why}'
    return None


@functools.lru_cache(maxsize=None)
def _npm_install(package, *others):
    name = package.rpartition('@')[0]
    home = CACHE / 'npm' / name
    with _locked(home):
        if (home / 'node_modules' / name / 'package.json').is_file():
            return home, None
        home.mkdir(parents=True, exist_ok=True)
        return home, _fetch(['npm', 'install', '--prefix', str(home), '--no-audit', '--no-fund',
                             '--no-package-lock', '--ignore-scripts', '--fetch-retries=0',
                             '--fetch-timeout=30000', package, *others], package)


def npm(package, *others):
    """The directory whose node_modules has the package ('name@version'), and others beside it."""
    for tool in ('node', 'npm'):
        if not shutil.which(tool):
            pytest.skip(f'{tool} is not installed')
    home, reason = _npm_install(package, *others)
    if reason:
        pytest.skip(reason)
    return home


def _python2():
    """One that runs, or None: pyenv has a python2.7 that only tells where others are."""
    others = pathlib.Path.home().glob('.pyenv/versions/2.7*/bin/python2.7')
    for program in filter(None, [shutil.which('python2.7'), *map(str, others)]):
        if not subprocess.run([program, '-m', 'pip', '--version'], capture_output=True).returncode:
            return program


@functools.lru_cache(maxsize=None)
def _pip2_install(python, package):
    home = CACHE / 'python2' / package.partition('=')[0]
    with _locked(home):
        if (home / 'done').is_file():
            return home, None
        reason = _fetch([python, '-m', 'pip', 'install', '--target', str(home), package], package)
        if not reason:
            (home / 'done').touch()
    return home, reason


def python2_program(name, package):
    """The command of a program that wants Python 2, and its environment."""
    python = _python2()
    if not python:
        pytest.skip('Python 2.7 with pip is not installed')
    home, reason = _pip2_install(python, package)
    if reason:
        pytest.skip(reason)
    return [python, '-W', 'ignore', PROGRAMS / name], {'PYTHONPATH': str(home)}


# The package of Debian 12, found under DEBIAN_GO; the newest of the old name; that of the new name.
GOCQL = ('debian', 'github.com/gocql/gocql@v1.7.0',
         'github.com/apache/cassandra-gocql-driver/v2@v2.1.2')
SCYLLA_GOCQL = 'github.com/scylladb/gocql@v1.18.3'  # replaces the module of the old name
SCYLLA_CDC_GO = 'github.com/scylladb/scylla-cdc-go@v1.2.1'
DEBIAN_GO = pathlib.Path('/usr/share/gocode')


def _go_source(text, package):
    """The program as a version of the driver wants it."""
    if package.startswith('github.com/apache/'):  # it has loggers of its own
        text = text.replace('cluster.Logger = log',
                            'cluster.Logger = gocql.NewLogger(gocql.LogLevelWarn)')
    return text.replace('github.com/gocql/gocql', package)


def _recent_go():
    """Go 1.25 or later, which Debian 12 lacks."""
    minor = int(re.search(rb'go1\.(\d+)', subprocess.check_output(['go', 'version']))[1])
    return 'go' if minor >= 25 else _conda_install('go', 'go-nocgo')


@functools.lru_cache(maxsize=None)
def _go_build(name, driver, *others):
    home = CACHE / 'go' / f"{name}-{driver.replace('/', '_')}"  # several are built at once, each from a main.go
    source = PROGRAMS / f'{name}.go'
    binary = home / name
    with _locked(home):
        if binary.is_file() and binary.stat().st_mtime > source.stat().st_mtime:
            return binary, None
        home.mkdir(parents=True, exist_ok=True)
        go, package, module = 'go', driver.partition('@')[0], driver
        if driver == 'debian':
            package = 'github.com/gocql/gocql'
            env = dict(os.environ, GO111MODULE='off', GOPATH=str(DEBIAN_GO), GOFLAGS='')
        else:
            (home / 'go.mod').write_text('module customers\n\ngo 1.19\n')
            env = dict(os.environ, GOFLAGS='-mod=mod -buildvcs=false', GOTOOLCHAIN='local')
        if driver == SCYLLA_GOCQL:
            go = _recent_go()
            package = module = 'github.com/gocql/gocql'
            (home / 'go.mod').write_text(f"module customers\n\ngo 1.25.0\n\nreplace {package} => {driver.replace('@', ' ')}\n")
        (home / 'main.go').write_text(_go_source(source.read_text(), package))
        reason = driver != 'debian' and _fetch([go, 'get', *(others or [module])], ' or '.join((driver, *others)),
                                               cwd=home, env=env)
        if not reason:
            subprocess.run([go, 'build', '-o', str(binary), 'main.go'], check=True, cwd=home,
                           env=env)
    return binary, reason


def go_program(name, driver, *others):
    """others: modules, with their versions, that require the driver."""
    if not shutil.which('go'):
        pytest.skip('go is not installed')
    if driver == 'debian' and not (DEBIAN_GO / 'src/github.com/gocql/gocql').is_dir():
        pytest.skip('golang-github-gocql-gocql-dev is not installed')
    binary, reason = _go_build(name, driver, *others)
    if reason:
        pytest.skip(reason)
    return binary


def rust_program(name):
    """Built without optimization. All programs are in one package, so its crates are built once."""
    if not shutil.which('cargo'):
        pytest.skip('cargo is not installed')
    home = CACHE / 'rust' / 'clients'
    with _locked(home):
        shutil.copytree(PROGRAMS / 'rust', home, dirs_exist_ok=True)
        if reason := _fetch(['cargo', 'fetch'], f'The crates of {name}', cwd=home):
            pytest.skip(reason)
        subprocess.run(['cargo', 'build', '--offline', '--quiet'], check=True, cwd=home)
    return home / 'target' / 'debug' / name


JAVA_DRIVER = 'com.datastax.oss:java-driver-core:4.17.0'
POM = """<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>tests</groupId><artifactId>customers</artifactId><version>1</version>
  <dependencies>
    {}
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-simple</artifactId>
      <version>1.7.36</version></dependency>
  </dependencies>
</project>
"""
DEPENDENCY = '<dependency><groupId>{}</groupId><artifactId>{}</artifactId><version>{}</version></dependency>'


@functools.lru_cache(maxsize=None)
def _java_build(name, artifact, *others, bare=()):
    home = CACHE / 'java' / (*bare, artifact)[0].split(':')[1]
    source = PROGRAMS / f'{name}.java'
    jars = home / 'jars'
    with _locked(home):
        home.mkdir(parents=True, exist_ok=True)
        reason = None
        if not jars.is_dir():
            (home / 'pom.xml').write_text(POM.format(''.join(DEPENDENCY.format(*a.split(':')) for a in (artifact, *others))))
            reason = _fetch(['mvn', '-q', '-B', 'dependency:copy-dependencies',
                             f'-DoutputDirectory={jars}'], artifact, cwd=home)
            for one in bare:
                reason = reason or _fetch(['mvn', '-q', '-B', 'dependency:copy', f'-Dartifact={one}',
                                           f'-DoutputDirectory={jars}'], one, cwd=home)
            if reason:
                shutil.rmtree(jars, ignore_errors=True)
        for other in jars.glob('slf4j-log4j*.jar'):  # one logger is enough
            other.unlink()
        compiled = home / f'{name}.class'
        if not reason and not (compiled.is_file() and
                               compiled.stat().st_mtime > source.stat().st_mtime):
            subprocess.run(['javac', '-nowarn', '-cp', f'{jars}/*', '-d', str(home), str(source)], check=True)
    return home, reason


def java_program(name, artifact=JAVA_DRIVER, *others, bare=()):
    """artifact: the driver, as Maven calls it; others: further artifacts; bare: jars without their dependencies."""
    for tool in ('javac', 'mvn'):
        if not shutil.which(tool):
            pytest.skip(f'{tool} is not installed')
    home, reason = _java_build(name, artifact, *others, bare=bare)
    if reason:
        pytest.skip(reason)
    return ['java', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1',
            '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn', '-cp', f'{home}:{home}/jars/*', name]


def scylla_cdc_java(name):
    """The library's parent POM cannot always be resolved, so this names its jars and their dependencies."""
    return java_program(name, 'com.google.guava:guava:33.5.0-jre', 'com.google.flogger:flogger-system-backend:0.9',
                        bare=('com.scylladb:scylla-cdc-lib:1.3.9', 'com.scylladb:scylla-cdc-driver3:1.3.9'))


@functools.lru_cache(maxsize=None)
def _deb_unpack(package):
    home = CACHE / 'debian' / package
    with _locked(home):
        if (home / 'done').is_file():
            return home, None
        home.mkdir(parents=True, exist_ok=True)
        reason = _fetch(['sh', '-c', 'apt-get download "$0" && dpkg -x ./*.deb . && rm ./*.deb && touch done', package],
                        package, cwd=home)
    return home, reason


def debian_program(name, *packages):
    """The installed program, or that of the first package that has it. The package is only unpacked:
    installing a server would start its service."""
    if installed := shutil.which(name):
        return installed
    for package in packages:
        home, reason = _deb_unpack(package)
        if reason:
            pytest.skip(reason)
        if (home / 'usr/bin' / name).is_file():
            return home / 'usr/bin' / name
    pytest.fail(f'{name} is in none of {packages}')


def conda_program(name, package):
    """The installed program, or that of a package of conda-forge."""
    return shutil.which(name) or _conda_install(name, package)


def _conda_install(name, package):
    home = CACHE / 'conda' / package
    if not shutil.which('micromamba'):
        pytest.skip(f'neither {name} nor micromamba is installed')
    with _locked(home):
        command = ['micromamba', 'create', '-y', '-q', '-p', str(home), '-c', 'conda-forge', package]
        if not (home / 'bin' / name).is_file() and (reason := _fetch(command, package)):
            pytest.skip(reason)
    return home / 'bin' / name


def cases(names):
    """Parameters of a test for each client. scripts/test-drivers runs those that need Java or Go."""
    return [pytest.param(name, marks=[pytest.mark.drivers] if name.startswith(('java', 'gocql')) else []) for name in names]


def run_program(command, node, port, stage, **env):
    """What it printed; its stderr, if any, is added to the warnings."""
    done = subprocess.run([*map(str, command), node.host, str(port), stage], timeout=300,
                          capture_output=True, text=True, stdin=subprocess.DEVNULL,
                          env=dict(os.environ, **env))
    assert done.returncode == 0, f'{stage}:\n{done.stdout}\n{done.stderr}'
    answer = json.loads(done.stdout)
    answer['warnings'] = answer.get('warnings', []) + done.stderr.splitlines()
    return answer


class Warnings(logging.Handler):
    """What a Python driver logs because of us: `with Warnings('cassandra') as lines`."""

    def __init__(self, logger):
        super().__init__(logging.WARNING)
        self.logger = logging.getLogger(logger)
        self.lines = []

    def emit(self, record):
        self.lines.append(record.getMessage())

    def __enter__(self):
        self.logger.addHandler(self)
        return self.lines

    def __exit__(self, *_):
        self.logger.removeHandler(self)
