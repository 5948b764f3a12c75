"""DataStax's option index_analyzer, and its operator `:`."""
import json

import pytest

from driver import connected, keyspace_of
from nodetool_runs import ok

from cassandra import InvalidRequest  # noqa: E402
from cassandra.protocol import ConfigurationException  # noqa: E402

TEXTS = 'The Running shoes, size 42', 'a run\tin Köln', 'running'
TICKETS = ('The server is down', 'The server is up again', 'Log out in the US', 'log in', 'A customer\u2019s configuration',
           "the customer's U\u0308bersicht", 'Übersicht für Kunden', 'güzelliği')


@pytest.fixture(scope='module')
def session(node):
    with connected(node, schema_metadata_enabled=False) as s:
        yield s


def create(session, analyzer, column='body', texts=TEXTS):
    keyspace_of(session, 'words')
    session.execute('CREATE TABLE t (k int PRIMARY KEY, body text, n int, tags set<text>, e vector<float, 2>)')
    for k, text in enumerate(texts):
        session.execute('INSERT INTO t (k, body, n, e) VALUES (%s, %s, %s, [1, %s])', (k, text, k, k))
    session.execute(f"CREATE CUSTOM INDEX ON t ({column}) USING 'StorageAttachedIndex' WITH OPTIONS = {{'index_analyzer': %s}}",
                    [analyzer if isinstance(analyzer, str) else json.dumps(analyzer)])


def steps(tokenizer, *filters):
    return {'tokenizer': {'name': tokenizer}, 'filters': [{'name': f} if isinstance(f, str) else f for f in filters]}


@pytest.mark.parametrize('analyzer, searches', [
    ('STANDARD', {'RUNNING': [0, 2], 'size running': [0], '42': [0], 'run': [1], 'run shoes': [], 'runn%': [], ', ': []}),
    ('english', {'runs': [0, 1, 2], 'the shoe': [0], 'the': []}),
    ('simple', {'size': [0], 'köln': [1], '42': []}),
    ('whitespace', {'shoes,': [0], 'shoes': [], 'in run': [1], 'running': [2]}),
    ('keyword', {'running': [2], 'Running': []}),
    ('lowercase', {'RUNNING': [2]}),
    (steps('standard', 'lowercase', 'asciifolding', 'porterstem'), {'KOLN runs': [1], 'the': [0]}),
    (steps('standard', {'name': 'snowballPorter', 'args': {'language': 'German'}}), {'Kölner': [1]})])
def test_analyzers(node, session, analyzer, searches):
    create(session, analyzer)
    select = session.prepare('SELECT k FROM t WHERE body : ?')
    for _ in 'in the memtable', 'in an SSTable':
        assert {text: sorted(r.k for r in session.execute(select, [text])) for text in searches} == searches
        ok(node, 'flush', 'words')


TURKISH = {'name': 'snowballPorter', 'args': {'language': 'turkish'}}


@pytest.mark.parametrize('analyzer, searches', [
    ('english', {'server down': [0], 'up': [1], 'log out': [2], 'US': [2], 'log in': [2, 3], 'customer': [4, 5],
                 "customer's": [4, 5], 'customer\u2019s': [4, 5]}),
    ('standard', {"customer's": [4, 5], 'übersicht': [5, 6], 'u\u0308bersicht': [5, 6]}),
    (steps('standard', 'asciifolding'), {'Ubersicht': [5, 6]}),
    (steps('standard', 'lowercase', 'stop'), {'the server': [0, 1], 'The': []}),
    (steps('standard', 'stop', 'lowercase'), {'The': [0, 1]}),
    (steps('standard', TURKISH, 'asciifolding'), {'güzellik': [7]}),
    (steps('standard', 'asciifolding', TURKISH), {'güzellik': []})])
def test_what_a_reader_expects(session, analyzer, searches):
    create(session, analyzer, texts=TICKETS)
    select = session.prepare('SELECT k FROM t WHERE body : ?')
    assert {text: sorted(r.k for r in session.execute(select, [text])) for text in searches} == searches


def test_sasi_keeps_its_stop_words(session):
    create(session, 'keyword', texts=TICKETS)
    session.execute('DROP INDEX t_body_idx')
    session.execute("CREATE CUSTOM INDEX ON t (body) USING 'org.apache.cassandra.index.sasi.SASIIndex' WITH OPTIONS = {"
                    "'analyzer_class': 'StandardAnalyzer', 'tokenization_skip_stop_words': 'true'}")
    assert sorted(r.k for r in session.execute("SELECT k FROM t WHERE body LIKE 'server down'")) == [0, 1]


@pytest.mark.parametrize('analyzer, rows', [('english', []), ('standard', [4])])
def test_a_pattern_on_stems_gets_a_warning(session, analyzer, rows):
    create(session, analyzer, texts=TICKETS)
    for where in "body LIKE 'configura%'", "body LIKE 'configura%' OR body : 'nothing'":
        result = session.execute(f'SELECT k FROM t WHERE {where}')
        assert [r.k for r in result] == rows
        assert ['stems of the words in body' in w for w in result.response_future.warnings or []] == [True] * (not rows)
    assert not session.execute("SELECT k FROM t WHERE body : 'configuration'").response_future.warnings


def test_with_other_conditions(session):
    create(session, 'standard')
    session.execute("CREATE INDEX ON t (n) USING 'sai'")
    session.execute("CREATE INDEX ON t (e) USING 'sai'")
    for where, rows in {"body : 'running' AND body : 'shoes'": [0], "body : 'shoes' OR body : 'köln'": [0, 1],
                        "body : 'running' AND n > 0": [2], "k = 0 AND body:'size'": [0], "body = 'running'": [2],
                        "body : 'running' ORDER BY e ANN OF [1, 9] LIMIT 1": [2]}.items():
        assert sorted(r.k for r in session.execute(f'SELECT k FROM t WHERE {where}')) == rows, where
    for statement in 'SELECT k FROM t WHERE n : 1', "DELETE FROM t WHERE k = 1 AND body : 'a'":
        with pytest.raises(InvalidRequest, match='properly indexed|Unsupported'):
            session.execute(statement)


@pytest.mark.parametrize('analyzer, column, message', [
    ('thai', 'body', "no analyzer 'thai'"), (steps('ngram'), 'body', "no tokenizer 'ngram'"),
    (steps('standard', 'edgengram'), 'body', "no filter 'edgengram'"),
    (steps('standard', {'name': 'stop', 'args': {'words': 'a'}}), 'body', "no argument 'words'"),
    ({'charFilters': [{'name': 'htmlstrip'}]}, 'body', "no character filter 'htmlstrip'"),
    ({'filters': 'lowercase'}, 'body', 'in a list'), ('{"tokenizer": ', 'body', 'malformed'),
    pytest.param('{"filters": ' + '[' * 2040, 'body', 'nested too deeply', id='deep'),
    ({'tokeniser': {}}, 'body', 'only keys'), ('standard', 'n', 'cannot be analyzed'), ('standard', 'tags', 'not a collection')])
def test_what_ilion_lacks_is_refused_by_name(session, analyzer, column, message):
    with pytest.raises(ConfigurationException if column == 'body' else InvalidRequest, match=message):
        create(session, analyzer, column)
