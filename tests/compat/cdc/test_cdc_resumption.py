"""ilion-cdc continues a copy across upgrades and additions to the schema, without sending the table again."""
import json
import time

import pytest

from cdc_tool import ON, run_once
from cql_session import session  # noqa: F401

# flake8: noqa: F811

pytestmark = pytest.mark.rings


def resume(node, path, table):
    """Numbers with a fraction are returned as they are spelled."""
    done = run_once(node, '--checkpoint', path, '--snapshot', table)
    assert done.returncode == 0, done.stderr
    time.sleep(0.5)  # the tool has run without a delay, and a cdc$time can be so far behind the clock
    return [json.loads(line, parse_float=str) for line in done.stdout.splitlines()]


def rewrite_as(release, path):
    """Releases 0.4.0 and 0.5.0 wrote the same five words."""
    words = path.read_text().splitlines()[0].split()
    path.write_text(' '.join(words[:5] + (words[-2:] if release == '0.6.0' else [])) + '\n')


@pytest.mark.parametrize('release, written, deleted', [('0.5.0', '100.00', '1E+2'), ('0.6.0', 100, 100)])
def test_decimal_keys_keep_their_spelling(node, session, tmp_path, release, written, deleted):
    table, path = f'more.prices{release[2]}', tmp_path / 'at'
    session.execute(f'CREATE TABLE {table} (k int, c decimal, v int, w int, PRIMARY KEY (k, c)) {ON}')
    resume(node, path, table)
    rewrite_as(release, path)
    for statements, operations in [
            (['INSERT INTO @ (k, c, v) VALUES (1, 100.00, 1)', 'UPDATE @ USING TIMESTAMP 1 SET v = 2 WHERE k = 1 AND c = 100.00'],
             ['insert', 'update', 'insert']),
            (['ALTER TABLE @ DROP w'], ['truncate', 'snapshot']),
            (['DELETE FROM @ WHERE k = 1 AND c = 100.00'], ['delete'])]:
        for statement in statements:
            session.execute(statement.replace('@', table))
        lines = resume(node, path, table)
        assert [line['operation'] for line in lines] == operations
        assert {line['key']['c'] for line in lines if line['key']} == {deleted if operations == ['delete'] else written}
