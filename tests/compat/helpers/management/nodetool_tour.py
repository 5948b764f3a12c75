"""Runs every command that Ilion's nodetool shares with Cassandra 5.0 on a ring of two nodes of either product."""
import contextlib
import pathlib
import random
import re
import subprocess
import tempfile

import real_cassandra
from waiting import eventually

from cassandra.auth import PlainTextAuthProvider
from cassandra.cluster import EXEC_PROFILE_DEFAULT, Cluster, ExecutionProfile, NoHostAvailable
from cassandra.policies import WhiteListRoundRobinPolicy

VERSION, ADDRESSES, JMX_PORT = '5.0.9', ('127.0.14.1', '127.0.14.2'), 17199
# Without these features, Cassandra refuses some commands. The long validities outlast the second node.
SETTINGS = """materialized_views_enabled: true
phi_convict_threshold: 5
max_hints_file_size: 1MiB
auto_repair: {enabled: true, repair_type_overrides: {full: {enabled: true}}}
authenticator: PasswordAuthenticator
authorizer: CassandraAuthorizer
network_authorizer: CassandraNetworkAuthorizer
cidr_authorizer: CassandraCIDRAuthorizer
roles_validity: 1h
permissions_validity: 1h
"""
SCHEMA = """CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2}
CREATE TABLE shop.orders (k int, c int, v text, PRIMARY KEY (k, c))
CREATE TABLE shop.leveled (k int PRIMARY KEY, v blob) WITH compaction = {'class': 'LeveledCompactionStrategy'}
CREATE TABLE shop.windows (k int PRIMARY KEY, v blob) WITH compaction = {'class': 'TimeWindowCompactionStrategy'}
CREATE TABLE shop.large (k int PRIMARY KEY, v blob) WITH compaction = {'class': 'SizeTieredCompactionStrategy'}
CREATE TABLE shop.empty (k int PRIMARY KEY, v int)
CREATE MATERIALIZED VIEW shop.by_v AS SELECT * FROM shop.empty WHERE v IS NOT NULL AND k IS NOT NULL PRIMARY KEY (v, k)
CREATE TABLE shop.indexed (k int PRIMARY KEY, v int)
CREATE INDEX by_value ON shop.indexed (v) USING 'sai'""".splitlines()

# Commands are separated by semicolons or line breaks.
NEW = 'listsnapshots; listpendinghints; compactionstats; compactionstats -H; compactionstats -V; repair_admin list'
WITH_DATA = """flush; compact shop orders; snapshot -t first shop; snapshot -t brief --ttl 1h -sf -kt shop.orders
listsnapshots; listsnapshots -nt; listsnapshots -e; version; version -v; status; status shop; status -r shop
-pp status shop; ring; ring shop; -pp ring shop; info; info -T; describecluster; -pp describecluster
describering shop; -pp describering shop; getendpoints shop orders 1; -pp getendpoints shop orders 1
gossipinfo; -pp gossipinfo; failuredetector; -pp failuredetector; netstats; netstats -H; gcstats
tpstats; tpstats -F json; tpstats -F yaml; proxyhistograms; tablehistograms shop orders; tablehistograms shop.empty
tablestats shop; tablestats -H shop; tablestats -F json shop; tablestats -F yaml shop; tablestats -H -F json shop
tablestats -l shop.orders; tablestats -l -F json shop.orders; tablestats -s read_latency shop.orders
tablestats -s space_used_live -t 1 shop; tablestats -F json -s space_used_live -t 1 shop
compactionhistory; compactionhistory -F json; compactionhistory -F yaml
datapaths shop.orders; datapaths -F json shop.orders; datapaths -F yaml shop.orders
getsstables shop orders 1; getsstables -l shop leveled 1; rangekeysample; viewbuildstatus shop.by_v
clientstats; clientstats --all; clientstats --by-protocol; clientstats --client-options; clientstats --clear-history
statusautocompaction; statusautocompaction -a shop orders; statusbackup; statusbinary; statusgossip; statushandoff
getcompactionthreshold shop large; setcompactionthreshold shop large 4 32; getconcurrentcompactors
setconcurrentcompactors 2; setcompactionthroughput 64; getcompactionthroughput; getcompactionthroughput -d
setstreamthroughput 200; getstreamthroughput; getstreamthroughput -d; getstreamthroughput -m; getstreamthroughput -e
setinterdcstreamthroughput 200; getinterdcstreamthroughput; getinterdcstreamthroughput -d
getinterdcstreamthroughput -m; getinterdcstreamthroughput -e; getdefaultrf; setdefaultrf 1
getlogginglevels; setlogginglevel org.apache.cassandra WARN; getmaxhintwindow; setmaxhintwindow 10800000
getseeds; reloadseeds; gettraceprobability; settraceprobability 0.0001; gettraceprobability; settraceprobability 0
gettimeout read; settimeout read 20000; gettimeout misc; settimeout misc 10000; settimeout internodeconnect 2000
gettimeout internodeconnect; gettimeout internodeuser; gettimeout internodestreaminguser
getauditlog; enableauditlog; disableauditlog; getguardrailsconfig; getguardrailsconfig --expand
getguardrailsconfig -c flags; getguardrailsconfig tables_threshold; setguardrailsconfig tables_threshold 300 200
getauthcacheconfig --cache-name RolesCache; setauthcacheconfig --cache-name RolesCache --validity-period 3000000
autorepairstatus -t full; getautorepairconfig; setautorepairconfig -t full min_repair_interval 24h
updatecidrgroup office 10.0.0.0/8; listcidrgroups; listcidrgroups office; reloadcidrgroupscache
cidrfilteringstats; invalidatecidrpermissionscache
invalidatecountercache; invalidatecredentialscache; invalidatejmxpermissionscache; invalidatekeycache
invalidatenetworkpermissionscache; invalidatepermissionscache; invalidaterolescache; invalidaterowcache
setcachecapacity 10 0 0; setcachekeystosave 10 10 10; sethintedhandoffthrottlekb 1024
profileload 100; toppartitions shop orders 100; profileload -l; checktokenmetadata; removenode status
repair -full shop orders; repair_admin summarize-repaired shop orders; bootstrap resume -f; rebuild -ks shop
cleanup shop; garbagecollect shop orders; scrub -ns shop orders; upgradesstables shop; verify -f shop orders
forcecompact shop orders 1; recompress_sstables shop; relocatesstables shop; rebuild_index shop indexed by_value
refresh shop orders; import shop orders {folder}; refreshsizeestimates; reloadlocalschema; reloadssl; reloadtriggers
enablebackup; disablebackup; disablehandoff; enablehandoff; disablehintsfordc datacenter1; statushandoff
enablehintsfordc datacenter1; pausehandoff; resumehandoff; disableoldprotocolversions; enableoldprotocolversions
clearsnapshot -t brief; clearsnapshot --all --older-than 1h shop; clearsnapshot --all; resetlocalschema; join; move 1"""
WITH_A_GROUP = 'getcidrgroupsofip 10.0.0.1; getcidrgroupsofip 11.0.0.1; dropcidrgroup office'
COMPACTING = 'compactionstats; compactionstats -H; compactionstats -V; stop COMPACTION; setcompactionthroughput 0'
ONE_DOWN = 'listpendinghints; status shop; ring shop; describecluster; gossipinfo; truncatehints'
LAST = """removenode force; assassinate {other}; disablebinary; enablebinary; disablegossip; enablegossip; decommission
drain; stopdaemon"""

# Cassandra's nodetool needs seconds to start, so this runs a command for each line of its input, in one JVM.
SHELL = r'''
import java.io.*;
import org.apache.cassandra.tools.*;

@SuppressWarnings("removal")
public class Shell {
    static class Exit extends SecurityException {
        int status;
    }

    public static void main(String[] args) throws Exception {
        PrintStream out = System.out;
        org.apache.cassandra.metrics.Sampler.SamplerType.values(); // it registers MBeans, which needs full trust
        System.setSecurityManager(new SecurityManager() {
            public void checkPermission(java.security.Permission p) {}
            public void checkPermission(java.security.Permission p, Object context) {}
            public void checkExit(int status) {
                Exit e = new Exit();
                e.status = status;
                throw e;
            }
        });
        var factory = Class.forName("org.apache.cassandra.tools.NodeProbeFactory").getDeclaredConstructor();
        factory.setAccessible(true);
        var in = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = in.readLine()) != null; ) {
            var errors = new ByteArrayOutputStream();
            int status = new NodeTool((INodeProbeFactory) factory.newInstance(), new Output(out, new PrintStream(errors))) {
                protected void err(Throwable e) {
                    if (e instanceof Exit)
                        exit = ((Exit) e).status;
                    else
                        new PrintStream(errors).print(e);
                }
                int exit = -1;
                int run(String[] words) {
                    int status = execute(words);
                    return exit < 0 ? status : exit;
                }
            }.run(line.split(" "));
            out.print("\0" + status + " " + errors.toString().replace('\n', ' ') + "\n");
            out.flush();
        }
    }
}
'''


def lines_of(text):
    return [line.strip() for line in re.split('[;\n]', text)]


def tour(run, session, other, stop_other):
    """{stage and command line: (exit status, output, errors)}. run(line) returns such a tuple for the first node, to
    which the session is connected; `other` is the address of the second node."""
    answers = {}

    def visit(stage, text, **values):
        for line in lines_of(text):
            name = f'{stage}: {line}'
            answers[name + ' (again)' * (name in answers)] = run(line.format(**values))

    def insert(table, keys, size):
        for k in keys:
            session.execute(f'INSERT INTO shop.{table} (k, v) VALUES (%s, %s)', (k, random.randbytes(size)))

    for statement in SCHEMA:
        session.execute(statement)
    visit('new', NEW)
    for k in range(300):
        session.execute(f"INSERT INTO shop.orders (k, c, v) VALUES ({k}, 1, '{'v' * 100}')")
    session.execute('INSERT INTO shop.indexed (k, v) VALUES (1, 1)')
    insert('leveled', range(3), 100000)
    insert('windows', range(3), 10)
    run('flush shop')
    session.execute('DELETE FROM shop.orders WHERE k = 2 AND c = 1')
    for k in range(10):
        session.execute(f'SELECT * FROM shop.orders WHERE k = {k}')
    eventually(lambda: run('viewbuildstatus shop.by_v')[0] == 0)
    with tempfile.TemporaryDirectory() as folder:
        visit('with data', WITH_DATA, folder=folder)
    eventually(lambda: run('reloadcidrgroupscache') and 'office' in run('getcidrgroupsofip 10.0.0.1')[1])
    visit('with a group', WITH_A_GROUP)

    visit('paused', 'disableautocompaction shop large')
    for first in range(0, 200, 50):
        insert('large', range(first, first + 50), 100000)
        run('flush shop large')
    visit('slow', 'setcompactionthroughput 1; enableautocompaction shop large')
    eventually(lambda: re.search(r'shop +large .*%', run('compactionstats')[1]))
    visit('compacting', COMPACTING)

    stop_other()
    eventually(lambda: '\nDN ' in run('status')[1])
    insert('windows', range(30), 100000)  # Cassandra lists only full files of hints
    eventually(lambda: insert('windows', [0], 10) or 'Host ID' in run('listpendinghints')[1])
    visit('one down', ONE_DOWN)
    visit('last', LAST, other=other)
    return answers


@contextlib.contextmanager
def cassandra_nodetool():
    """Yields run(line) for the first of ADDRESSES."""
    with tempfile.TemporaryDirectory() as home:
        real_cassandra.configure(home, version=VERSION)
        source = pathlib.Path(home, 'Shell.java')
        source.write_text(SHELL)
        command = real_cassandra.java(real_cassandra.jars(VERSION), home, '-XX:TieredStopAtLevel=1', f'-Duser.home={home}', source)
        shell = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

        def run(line):
            print('-p', JMX_PORT, line, file=shell.stdin, flush=True)
            text = ''
            while '\0' not in text:
                text += shell.stdout.readline() or '\0-1 the JVM has ended'
            out, _, end = text.partition('\0')
            status, _, errors = end.partition(' ')
            return int(status), out, errors.strip()

        try:
            yield run
        finally:
            shell.kill()
            shell.communicate()


def log_in(address):
    """A session of the default superuser; None until Cassandra has created it."""
    profile = ExecutionProfile(load_balancing_policy=WhiteListRoundRobinPolicy([address]), request_timeout=60)
    cluster = Cluster([address], protocol_version=4, execution_profiles={EXEC_PROFILE_DEFAULT: profile},
                      auth_provider=PlainTextAuthProvider('cassandra', 'cassandra'), connect_timeout=60)
    with contextlib.suppress(NoHostAvailable):
        return cluster.connect()


def tour_cassandra():
    """Starts a ring of Cassandra, and returns the answers of its tour."""
    first, second = ADDRESSES
    jmx = [f'--add-exports={p}=ALL-UNNAMED' for p in ('java.management.rmi/com.sun.jmx.remote.internal.rmi',
                                                      'java.rmi/sun.rmi.registry', 'java.rmi/sun.rmi.server')]
    options = [*real_cassandra.BRIEF, '-Dcassandra.autorepair.enable=true', '-Dcassandra.superuser_setup_delay_ms=0']
    jmx.append(f'-Dcassandra.jmx.local.port={JMX_PORT}')
    with tempfile.TemporaryDirectory() as logs, \
            real_cassandra.serving(VERSION, first, first, [*options, *jmx, f'-Dcassandra.logdir={logs}'], settings=SETTINGS), \
            real_cassandra.serving(VERSION, second, first, options, settings=SETTINGS + 'auto_bootstrap: false\n') as other, \
            cassandra_nodetool() as run:
        eventually(lambda: run('status')[1].count('\nUN ') == 2)
        session = eventually(lambda: log_in(first))
        with session.cluster:
            return tour(run, session, second, other.kill)
