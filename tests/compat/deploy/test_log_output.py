"""Where the node logs, and in which form."""
import datetime
import json
import pathlib
import subprocess

from wire import Connection


def test_json_lines_go_to_standard_output_alone(make_node):
    node = make_node(config='log_to_file: false\nlog_format: json\n')
    with Connection(node) as c:
        c.ask("CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
    assert node.stop() == 0
    entries = [json.loads(line) for line in pathlib.Path(node.output).read_text().splitlines()]
    assert {tuple(entry) for entry in entries} == {('time', 'level', 'thread', 'file', 'line', 'message')}
    assert (entries[0]['level'], entries[0]['message']) == ('INFO', 'Logging initialized')
    assert datetime.datetime.fromisoformat(entries[0]['time']).tzinfo == datetime.UTC
    assert not list(pathlib.Path(node.dir).rglob('system.log'))


def test_a_node_in_the_background_needs_its_log_file(make_node):
    node = make_node(config='log_to_file: false\n')
    node.stop()
    done = subprocess.run([word for word in node.command() if word != '-f'], capture_output=True, text=True, timeout=60)
    assert done.returncode and 'in the foreground with -f' in done.stderr
