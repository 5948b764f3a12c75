"""Vectors through the Python driver, cassio and LangChain, as PyPI has them. Arguments: HOST PORT STAGE."""
import datetime
import json
import math
import sys
import warnings

from cassandra.cluster import Cluster

warnings.simplefilter('ignore', DeprecationWarning)  # of LangChain's packages


def direction(degrees):
    return [math.cos(math.radians(degrees)), math.sin(math.radians(degrees))]


def driver(session):
    session.execute('CREATE TABLE t (k vector<int, 2> PRIMARY KEY, e vector<float, 3>, words vector<text, 2>,'
                    ' days vector<date, 1>, l list<vector<double, 1>>, nested vector<vector<int, 1>, 2>)')
    insert = session.prepare('INSERT INTO t (k, e, words, days, l, nested) VALUES (?, ?, ?, ?, ?, ?)')
    session.execute(insert, ([1, 2], [0.5, -1, 0], ['ä', 'b' * 200], [datetime.date(2024, 2, 29)], [[1.5]], [[1], [2]]))
    row = session.execute('SELECT * FROM t WHERE k = %s', ([1, 2],)).one()
    return {'row': row._asdict(), 'json': json.loads(session.execute('SELECT JSON * FROM t').one()[0]),
            'type': session.cluster.metadata.keyspaces['clients'].tables['t'].columns['e'].cql_type}


def cassio(session):
    from cassio.table import ClusteredMetadataVectorCassandraTable
    table = ClusteredMetadataVectorCassandraTable(table='clustered', session=session, keyspace='clients', vector_dimension=2,
                                                  primary_key_type=['TEXT', 'INT'], vector_similarity_function='DOT_PRODUCT')
    for n in range(0, 180, 10):
        table.put(partition_id='ab'[n % 20 // 10], row_id=n, vector=direction(n), metadata={'wide': n >= 90})

    def nearest(**where):
        return [row['row_id'] for row in table.ann_search(direction(42), n=2, **where)]

    found = {'all': nearest(), 'partition': nearest(partition_id='b'), 'both': nearest(partition_id='b', metadata={'wide': True})}
    table.delete_partition(partition_id='a')
    return found | {'after deletion': nearest()}


def langchain(session):
    from cassio.table.cql import STANDARD_ANALYZER
    from langchain_community.vectorstores import Cassandra
    from langchain_core.embeddings import Embeddings

    class Angles(Embeddings):
        def embed_query(self, text):
            return direction(int(text) if text.isdigit() else 0)

        def embed_documents(self, texts):
            return [self.embed_query(text) for text in texts]

    def texts(documents):
        return [int(d.page_content) for d in documents]

    store = Cassandra(Angles(), session, keyspace='clients', table_name='documents')
    angles = range(0, 180, 5)
    store.add_texts([str(n) for n in angles], [{'tens': n % 10 == 0, 'thirds': n % 3} for n in angles], [f'id{n}' for n in angles])
    found = {'all': texts(store.similarity_search('41', k=3)),
             'filter': texts(store.similarity_search('41', k=2, filter={'tens': False})),
             'two filters': texts(store.similarity_search('41', k=2, filter={'tens': True, 'thirds': 0})),
             'diverse': texts(store.max_marginal_relevance_search('41', k=2, fetch_k=5, lambda_mult=0.1)),
             'metadata': sorted(texts(store.metadata_search({'tens': True, 'thirds': 0}, n=10)))}
    store.delete(['id40'])
    found['after deletion'] = texts(store.similarity_search('41', k=2))
    found['deleted by filter'] = store.delete_by_metadata_filter({'tens': False})
    found['after filter'] = texts(store.similarity_search('41', k=2))
    words = Cassandra(Angles(), session, keyspace='clients', table_name='words', body_index_options=[STANDARD_ANALYZER])
    words.add_texts(['Red shoes', 'red hats', 'blue shoes'])
    found['words'] = [d.page_content for d in words.similarity_search('0', body_search=['red', 'SHOES'])]
    store.clear()
    return found | {'after clear': texts(store.similarity_search('41'))}


with Cluster([sys.argv[1]], port=int(sys.argv[2]), connect_timeout=60, control_connection_timeout=60) as cluster:
    connected = cluster.connect('clients')
    connected.default_timeout = 60
    print(json.dumps({'driver': driver, 'cassio': cassio, 'langchain': langchain}[sys.argv[3]](connected), default=str))
