"""What applications do with the column families of Thrift, through the clients that they were written for:
schema on start, batches, iteration over rows, wide rows page by page, time series, counters, indexes."""
import pytest

import clients


def test_pycassa(make_node):
    command, env = clients.python2_program('pycassa_recipes.py2', 'pycassa==1.11.2')
    expected = {
        'rows': 300, 'indexed': [201, True], 'one': {'born': '7', 'state': 'UT'}, 'many': [['user001', {'born': '1'}]],
        'wide': [2500, True], 'page': [10, 9, 8], 'series': ['opened 10', 'opened 11', 'opened 12'],
        'last': ['opened 59'], 'hits': {'h0': 60, 'h1': 60}, 'places': [[2, 'Bonn'], [2, 'Oslo']],
        'blog': {'1': {'by': 'ann', 'text': 'first'}}, 'count': 60, 'warnings': []}
    node = make_node()
    for stage in ('write', 'read'):
        got = clients.run_program(command, node, node.rpc_port, stage, **env)
        assert got.pop('keys') in (300, 301)  # one was deleted
        assert got == expected
        node.stop()
        node.start()


def test_helenus(make_node):
    home = clients.npm('helenus@0.6')
    command = ['node', '--no-deprecation', clients.PROGRAMS / 'helenus_recipes.js']
    expected = {
        'person': [['age', 1], ['state', 'UT']], 'slice': [[5, 'at 5'], [6, 'at 6'], [7, 'at 7']],
        'last': [[19, 'at 19'], [18, 'at 18']], 'count': 20, 'hits': [['views', 40]],
        'indexed': ['p11', 'p13', 'p15', 'p17', 'p19'], 'warnings': []}
    node = make_node()
    for stage in ('write', 'read'):
        assert clients.run_program(command, node, node.rpc_port, stage,
                                   NODE_PATH=str(home / 'node_modules')) == expected


@pytest.mark.drivers
def test_hector(node):
    got = clients.run_program(clients.java_program('Hector', 'org.hectorclient:hector-core:1.1-4'), node, node.rpc_port, 'all')
    assert got.pop('keys') in (249, 250)  # one was deleted
    assert got == {
        'indexed': 50, 'one': 'Ann', 'wide': [2500, 2499], 'backwards': [2500, 0], 'hits': 45,
        'series': ['opened 10', 'opened 11', 'opened 12'], 'posts': ['3 post 3', '2 post 2'], 'warnings': []}


@pytest.mark.drivers
def test_astyanax(node):
    program = clients.java_program('Astyanax', 'com.netflix.astyanax:astyanax-thrift:1.56.48')
    assert clients.run_program(program, node, node.rpc_port, 'all') == {
        'rows': 250, 'indexed': 50, 'one': 'N1', 'wide': [2500, 2499], 'hits': 45,
        'series': ['ann opened 10', 'bob opened 11', 'ann opened 12'], 'warnings': []}
