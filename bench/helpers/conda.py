"""Peers that come from conda-forge, because Debian has an old release of them or a build with assertions."""

import functools
import pathlib
import shutil
import subprocess
import tempfile

from parts import tell

VALKEY, ROCKSDB = "valkey-server=9", "rocksdb=11"


@functools.cache
def install(package: str) -> pathlib.Path | None:
    """The prefix that has the package, which is fetched once. None without micromamba."""
    prefix = pathlib.Path(tempfile.gettempdir(), f"ilion-peer-{package.replace('=', '-')}")
    if not any(prefix.glob(f"conda-meta/{package.replace('=', '-')}*.json")):
        if not shutil.which("micromamba"):
            tell(f"skipped: the comparison with {package}, which needs micromamba to install it")
            return None
        subprocess.run(["micromamba", "create", "-y", "-q", "-p", prefix, "-c", "conda-forge", package], check=True)
    return prefix


def version(package: str) -> str:
    """Of the installed package."""
    name, prefix = package.partition("=")[0], install(package)
    return next(prefix.glob(f"conda-meta/{name}-[0-9]*.json")).name.split("-")[-2] if prefix else "(not installed)"
