"""The container image: its root directory, and a file for `docker load` and `podman load`.

The last stage of the Dockerfile copies this root and declares how to run it. The file takes its
configuration from that stage, so both ways give the same image.
"""
import hashlib
import io
import json
import pathlib
import shutil
import tarfile
from typing import Any

from archive import ROOT, VERSION, neutral
from system import Bundle, System, loader_of, output_of

USER_ID = 999  # as in Cassandra's image
# BusyBox provides the other commands. The Helm chart's job needs curl and jq.
SHELL_PROGRAMS = ['bash', 'busybox', 'curl', 'hostname', 'jq']
FILES = {'etc/passwd': 'root:x:0:0:root:/root:/bin/bash\n' + ''.join(
             f'{name}:x:{USER_ID}:{USER_ID}::/var/lib/cassandra:/bin/bash\n' for name in ('cassandra', 'ilion')),
         'etc/group': f'root:x:0:\ncassandra:x:{USER_ID}:\nilion:x:{USER_ID}:\n'}
# Any user may run the node, as OpenShift requires.
WRITABLE = ['etc/cassandra', 'var/lib/cassandra', 'var/log/cassandra', 'var/lib/ilion', 'tmp']
LINKS = {'bin': 'usr/bin', 'lib': 'usr/lib', 'etc/ilion': 'cassandra', 'var/log/ilion': 'cassandra', 'opt/cassandra': 'ilion',
         f'usr/lib/{System().triplet}': '/opt/ilion/lib'}


def add_shell(root: pathlib.Path, bundle: Bundle) -> None:
    for name in SHELL_PROGRAMS:
        program = pathlib.Path('/bin', name)
        bundle.add(program, root / 'usr/bin' / name)
        bundle.add_libraries(program)
    loader = loader_of(program)
    bundle.add(loader, root / str(loader)[1:])
    for name in set(output_of('/bin/busybox', '--list').split()) - set(SHELL_PROGRAMS):
        (root / 'usr/bin' / name).symlink_to('busybox')


def add_authorities(root: pathlib.Path, bundle: Bundle) -> None:
    """For backups over HTTPS. This machine's own list may have private additions, so use the package's."""
    certificates = sorted(pathlib.Path('/usr/share/ca-certificates/mozilla').glob('*.crt'))
    (root / 'etc/ssl/certs').mkdir(parents=True)
    (root / 'etc/ssl/certs/ca-certificates.crt').write_text('\n'.join(path.read_text() for path in certificates))
    bundle.add_license('ca-certificates')


def opened(configuration: str) -> str:
    """The image's cassandra.yaml. Like Cassandra's, it has the line that derived images change with sed."""
    return configuration + '\n# A container serves its network without passwords.\nauthenticator: AllowAllAuthenticator\n'


def make_root(home: pathlib.Path, root: pathlib.Path) -> None:
    shutil.copytree(home, root / 'opt/ilion', symlinks=True, ignore=shutil.ignore_patterns('docs', 'monitoring'))
    for name in 'etc', 'root', 'usr/lib', 'usr/local/bin', 'var/log':
        (root / name).mkdir(parents=True)
    (root / 'opt/ilion/conf').rename(root / 'etc/cassandra')
    for name in 'etc/cassandra', 'opt/ilion/share':  # the entry point compares the two
        shutil.copy(ROOT / 'containers/cassandra-rackdc.properties', root / name)
        (root / name / 'cassandra.yaml').write_text(opened((home / 'conf/cassandra.yaml').read_text()))
    shutil.copy(ROOT / 'containers/docker-entrypoint.sh', root / 'usr/local/bin')
    bundle = Bundle(root / 'opt/ilion', System())
    add_shell(root, bundle)
    add_authorities(root, bundle)
    for name, text in FILES.items():
        (root / name).write_text(text)
    for name, target in LINKS.items():
        (root / name).symlink_to(target)
    for name in WRITABLE:
        (root / name).mkdir(parents=True, exist_ok=True)
        output_of('chmod', '-R', 'a+rwX', root / name)
    (root / 'tmp').chmod(0o1777)


def run_configuration() -> dict[str, Any]:
    config: dict[str, Any] = {'Env': []}
    for line in (ROOT / 'Dockerfile').read_text().split('\nFROM scratch\n')[1].splitlines():
        instruction, _, rest = line.partition(' ')
        if instruction == 'ENV':
            config['Env'].append(rest)
        elif instruction == 'VOLUME':
            config['Volumes'] = {rest: {}}
        elif instruction == 'EXPOSE':
            config['ExposedPorts'] = {f'{port}/tcp': {} for port in rest.split()}
        elif instruction in ('ENTRYPOINT', 'CMD'):
            config[instruction.title()] = json.loads(rest)
        elif instruction not in ('', '#') and line != 'COPY --from=build /src/build-package/root /':
            raise SystemExit(f'Dockerfile: packaging/image.py cannot apply this line to the image file: {line}')
    return config


def layer_entry(entry: tarfile.TarInfo) -> tarfile.TarInfo:
    mode = entry.mode
    entry = neutral(entry)
    if any(pathlib.PurePath(entry.name).is_relative_to(name) for name in WRITABLE):
        entry.mode = mode
    return entry


def write_image(root: pathlib.Path, dist: pathlib.Path) -> pathlib.Path:
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode='w') as tar:
        for path in sorted(root.iterdir()):
            tar.add(path, path.name, filter=layer_entry)
    config = json.dumps({
        'architecture': output_of('dpkg', '--print-architecture').strip(), 'os': 'linux', 'config': run_configuration(),
        'rootfs': {'type': 'layers', 'diff_ids': [f'sha256:{hashlib.sha256(layer.getvalue()).hexdigest()}']}}).encode()
    config_name = f'{hashlib.sha256(config).hexdigest()}.json'
    manifest = [{'Config': config_name, 'RepoTags': [f'ilion:{VERSION}', 'ilion:latest'], 'Layers': ['layer.tar']}]
    path = dist / f'ilion-{VERSION}-image.tar'
    with tarfile.open(path, 'w') as tar:
        for name, data in (('layer.tar', layer.getvalue()), (config_name, config),
                           ('manifest.json', json.dumps(manifest).encode())):
            entry = neutral(tarfile.TarInfo(name))
            entry.size = len(data)
            tar.addfile(entry, io.BytesIO(data))
    return path
