"""The permission on ALL MBEANS that each endpoint of the management port must require.

test_admin_access.py fails for an endpoint that has no row here or in a file admin_rows_*.py, whose
ROWS has the same form.
"""
import importlib
import pathlib

PUBLIC = {'GET /', 'GET /web/*', 'GET /runbooks/*', 'GET /docs/*'}
ANYONE = {'GET /health', 'GET /metrics', 'GET /safe-to-stop'}
SECRET = 'GET /api/v1/cluster-secret'


def api(method, names):
    return {f'{method} /api/v1/{name}' for name in names.split()}


ROWS = {
    'SELECT': api('GET', '''
        audit clients cluster compactionhistory compactionstats datapaths describering endpoints failuredetector
        gossipinfo hints histograms history info latencies netstats overview rangekeysample reference removenode
        repair repaired repairs ring settings snapshots sstables status tablehistory tables timeout tpstats version
        viewbuilds samples/jobs''')
    | api('POST', 'estimates/refresh samples'),
    'MODIFY': api('POST', '''
        audit/disable audit/enable
        backup/disable backup/enable binary/old/disable binary/old/enable cache/capacity cache/save
        compaction/disable compaction/enable compaction/limit compaction/threshold guardrails/set hints/disable
        hints/enable hints/limit hints/pause hints/resume logging samples/schedule samples/stop streams/limit
        timeout/set tracing'''),
    'EXECUTE': api('POST', '''
        assassinate auth/forget binary/disable binary/enable bootstrap/resume cleanup compact compact/files
        compaction/stop decommission drain flush garbagecollect gossip/disable gossip/enable hints/truncate join
        keycache/clear load move rebuild rebuild_index recompress removenode removenode/force repair
        repair/cancel rowcache/clear scrub snapshot snapshot/clear ssl/reload stop thrift/disable thrift/enable
        compact/force seeds/reload upgradesstables verify'''),
}


for path in sorted(pathlib.Path(__file__).parent.glob('admin_rows_*.py')):
    for permission, rows in importlib.import_module(path.stem).ROWS.items():
        {'ANYONE': ANYONE, **ROWS}[permission].update(rows)
