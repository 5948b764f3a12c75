"""The backup options of create, as settings and files for every node."""
import os
import pathlib
import urllib.parse
from typing import Any

import cluster_file
from cluster_env import Failure
from cluster_layout import Layout

OPTIONS = ['backup-destination=', 'backup-schedule=', 'backup-retention=', 'backup-continuous', 'backup-credentials=',
           'backup-key=']
# A file that the tool copies to every node: the option, its name there, and the setting that names it.
FILES = [('--backup-credentials', 'backup-credentials', 'backup_credentials_file'),
         ('--backup-key', 'backup-key', 'backup_key_file')]
VARIABLES = 'AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY', 'AWS_SESSION_TOKEN'


def destination_url(text: str, layout: Layout) -> str:
    """A path stands for a file:// URL."""
    if '://' in text:
        return text
    if not text or (layout.remote and not text.startswith('/')):
        raise Failure('--backup-destination is an s3:// URL, or the absolute path of a directory that all hosts share')
    return pathlib.Path(os.path.abspath(text)).as_uri()


def read_text(option: str, path: str) -> str:
    try:
        return cluster_file.decode(pathlib.Path(path).read_bytes())
    except Failure as e:
        raise Failure(f'{option} {path}: {e}') from None


def plan(layout: Layout, options: dict[str, str]) -> None:
    """A bucket without other credentials gets those of this process's environment."""
    settings = layout.settings
    if '--backup-destination' in options:
        settings['backup_destination'] = destination_url(options['--backup-destination'], layout)
    given = [option for option in options if option.startswith('--backup-')]
    if given and 'backup_destination' not in settings:
        raise Failure(f'{given[0]} needs --backup-destination')
    for name in 'schedule', 'retention':
        if f'--backup-{name}' in options:
            settings[f'backup_{name}'] = options[f'--backup-{name}']
    if '--backup-continuous' in options:
        settings['backup_continuous'] = True
    for option, name, setting in FILES:
        if option in options:
            layout.backup_files[name] = read_text(option, options[option])
            settings.pop(setting, None)
    is_bucket = str(settings.get('backup_destination')).startswith('s3://')
    if is_bucket and 'backup_credentials_file' not in settings and all(map(os.environ.get, VARIABLES[:2])):
        layout.backup_files.setdefault('backup-credentials', '[default]\n' + ''.join(
            f'{name.lower()} = {os.environ[name]}\n' for name in VARIABLES if os.environ.get(name)))


def file_settings(layout: Layout, conf: pathlib.Path) -> dict[str, Any]:
    return {setting: str(conf / name) for _, name, setting in FILES if name in layout.backup_files}


def directories(layout: Layout) -> list[str]:
    """The destination, if it is a directory."""
    url = str(layout.settings.get('backup_destination'))
    return [urllib.parse.unquote(url.removeprefix('file://'))] if url.startswith('file:///') else []
