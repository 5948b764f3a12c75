"""Argo CD's controller and repository server as processes beside a kubernetes_machine.Kubernetes."""
import json
import shutil
import subprocess

from kubernetes_machine import PATH

NAMESPACE = 'argocd'


def is_installed():
    return all(shutil.which(name, path=PATH) for name in ('argocd', 'redis-server'))


def definition(kind, plural):
    schema = {'openAPIV3Schema': {'type': 'object', 'x-kubernetes-preserve-unknown-fields': True}}
    return {'apiVersion': 'apiextensions.k8s.io/v1', 'kind': 'CustomResourceDefinition',
            'metadata': {'name': f'{plural}.argoproj.io'},
            'spec': {'group': 'argoproj.io', 'scope': 'Namespaced', 'names': {'kind': kind, 'plural': plural},
                     'versions': [{'name': 'v1alpha1', 'served': True, 'storage': True, 'schema': schema}]}}


def own(kind, name, **fields):
    metadata = {'name': name, 'namespace': NAMESPACE, 'labels': {'app.kubernetes.io/part-of': 'argocd'}}
    return {'apiVersion': 'argoproj.io/v1alpha1' if kind.startswith('App') else 'v1', 'kind': kind, 'metadata': metadata} | fields


class ArgoCD:
    """It has one application, `ilion`, which follows a git repository with a copy of the chart."""

    def __init__(self, kube, chart, namespace):
        self.kube, self.repository = kube, kube.dir / 'repository'
        shutil.copytree(chart, self.repository / 'chart')
        self.git('init', '-b', 'main')
        kube.create({'apiVersion': 'v1', 'kind': 'Namespace', 'metadata': {'name': NAMESPACE}},
                    definition('Application', 'applications'), definition('AppProject', 'appprojects'))
        kube.await_success('kubectl', 'get', 'applications,appprojects')
        destination = {'server': 'https://kubernetes.default.svc', 'namespace': namespace}
        source = {'repoURL': f'file://{self.repository}', 'path': 'chart', 'helm': {'valueFiles': ['own.json']}}
        kube.create(own('ConfigMap', 'argocd-cm'), own('Secret', 'argocd-secret', stringData={'server.secretkey': 'test'}),
                    own('AppProject', 'default', spec={'sourceRepos': ['*'], 'destinations': [destination]}),
                    own('Application', 'ilion', spec={'project': 'default', 'source': source, 'destination': destination}))
        kube.spawn('redis', 'redis-server', '--bind', '127.0.0.1', '--save', '')
        self.spawn('argocd-repo-server', '--redis=localhost:6379')
        self.spawn('argocd-application-controller', '--redis=localhost:6379', '--repo-server=localhost:8081', '-n', NAMESPACE)

    def spawn(self, program, *options):
        self.kube.spawn(program, 'env', f'ARGOCD_BINARY_NAME={program}', 'ARGOCD_FAKE_IN_CLUSTER=true', 'ARGOCD_GPG_ENABLED=false',
                        'ARGOCD_ASK_PASS_SOCK=/run/ask-pass', 'argocd', *options)

    def git(self, *words):
        return subprocess.run(['git', '-C', self.repository, '-c', 'user.name=test', '-c', 'user.email=test@example.org', *words],
                              check=True, capture_output=True, text=True).stdout.strip()

    def kubectl(self, verb, *words):
        return self.kube.run('kubectl', '-n', NAMESPACE, verb, 'applications/ilion', *words)

    def start_sync(self, values):
        (self.repository / 'chart/own.json').write_text(json.dumps(values))
        self.git('add', '.')
        self.git('commit', '--allow-empty', '-m', 'Change the values')
        operation = {'sync': {'revision': self.git('rev-parse', 'HEAD'), 'prune': True}}
        self.kubectl('patch', '--type=merge', '-p', json.dumps({'operation': operation, 'status': {'operationState': None}}))

    def status(self):
        return json.loads(self.kubectl('get', '-o', 'json')).get('status', {})

    def outcome(self):
        """Of the last sync; None while it runs."""
        state = self.status().get('operationState', {})
        return state if 'finishedAt' in state else None
