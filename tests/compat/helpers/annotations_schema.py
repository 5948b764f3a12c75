"""A schema with comments and security labels on every kind of object."""
import re

import driver

SCHEMA = [
    'CREATE TYPE notes."U" (a int, "B b" int)',
    'CREATE TABLE notes.t (k int, c int, v int, "V;" frozen<"U">, PRIMARY KEY (k, c))',
]
ANNOTATIONS = [
    "COMMENT ON KEYSPACE notes IS 'it''s; é';",
    "SECURITY LABEL ON KEYSPACE notes IS 'open';",
    """COMMENT ON TYPE notes."U" IS 'type';""",
    """SECURITY LABEL ON FIELD notes."U".a IS 'secret';""",
    """COMMENT ON FIELD notes."U"."B b" IS 'field';""",
    "COMMENT ON TABLE notes.t IS 'table';",
    "SECURITY LABEL ON TABLE notes.t IS 'internal';",
    "COMMENT ON COLUMN notes.t.c IS 'key';",
    """COMMENT ON COLUMN notes.t."V;" IS 'value';""",
    "SECURITY LABEL ON COLUMN notes.t.v IS 'personal';",
]


def annotate(session):
    driver.keyspace_of(session, 'notes')
    for statement in SCHEMA + ANNOTATIONS:
        session.execute(statement)


def described(session, what='KEYSPACE notes'):
    """The annotations that DESCRIBE prints."""
    text = '\n'.join(row[3] for row in session.execute(f'DESCRIBE {what}'))
    return re.findall(r'(?m)^(?:COMMENT|SECURITY LABEL) ON .*', text)
