"""Renders the Helm chart."""
import json
import subprocess

import yaml

import clients
from conftest import ROOT

CHART = ROOT / 'containers/helm'


def helm(*words, chart=CHART, **values):
    program = clients.conda_program('helm', 'kubernetes-helm')
    return subprocess.run([program, *words, chart, '--kube-version=1.34.0', '-f', '-'], capture_output=True, text=True,
                          input=json.dumps({'image': {'repository': 'ilion'}} | values))


def render(*options, release='shop', **values):
    done = helm('template', release, *options, **values)
    assert done.returncode == 0, done.stderr
    items = [item for item in yaml.safe_load_all(done.stdout) if item]
    objects = {(item['kind'], item['metadata']['name']): item for item in items}
    assert len(objects) == len(items)
    return objects


def of_kind(objects, wanted):
    return {name: item for (kind, name), item in objects.items() if kind == wanted}


def pod_of(item):
    return item['spec']['template']['spec']


def environment(item):
    return {entry['name']: entry.get('value') for entry in pod_of(item)['containers'][0]['env']}


def annotations(item):
    return item['spec']['template']['metadata']['annotations']


def chart_of(revision, directory):
    """Writes the chart of an earlier revision into the directory."""
    archive = subprocess.check_output(['git', 'archive', f'{revision}:containers/helm'], cwd=ROOT)
    subprocess.run(['tar', '-x', '-C', directory], input=archive, check=True)
    return directory
