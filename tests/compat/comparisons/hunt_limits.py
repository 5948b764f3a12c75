"""The thresholds and guardrails that hunt_differences.py lowers on both servers, and how it reads their warnings."""
import math
import re

# name: (warning, failure)
THRESHOLDS = {
    'keyspaces': (2, 3), 'tables': (3, 5), 'columns_per_table': (4, 6), 'secondary_indexes_per_table': (1, 2),
    'materialized_views_per_table': (1, 2), 'fields_per_udt': (2, 3), 'vector_dimensions': (2, 4), 'page_size': (20, 40),
    'partition_keys_in_select': (2, 4), 'in_select_cartesian_product': (3, 8), 'items_per_collection': (3, 6),
    'collection_size': ('120B', '220B'), 'column_value_size': ('30B', '60B'), 'maximum_timestamp': ('1d', '10d'),
    'minimum_timestamp': ('1d', '10d'), 'minimum_replication_factor': (2, 1), 'maximum_replication_factor': (3, 4),
    'batch_size': ('1KiB', '2KiB'),
}
# name: (warned, disallowed)
WORDS = {'table_properties': ('comment, caching', 'crc_check_chance'), 'read_consistency_levels': ('QUORUM', 'ALL'),
         'write_consistency_levels': ('ALL, LOCAL_QUORUM', 'ANY')}
# Guardrails that only forbid. They would hide the thresholds, so they get servers of their own.
FEATURES = ('allow_filtering', 'user_timestamps', 'group_by', 'drop_truncate_table', 'drop_keyspace', 'alter_table',
            'secondary_indexes', 'compact_tables', 'uncompressed_tables', 'vector_type', 'read_before_write_list_operations',
            'simplestrategy', 'zero_ttl_on_twcs', 'non_partition_restricted_index_query')

COMMON = '''authenticator: PasswordAuthenticator
dynamic_data_masking_enabled: true
materialized_views_enabled: true
tombstone_warn_threshold: 20
tombstone_failure_threshold: 60
unlogged_batch_across_partitions_warn_threshold: 3
zero_ttl_on_twcs_warned: true
'''
LOWERED = COMMON + ''.join(
    [f'{name}_warn_threshold: {warn}\n{name}_fail_threshold: {fail}\n' for name, (warn, fail) in THRESHOLDS.items()] +
    [f'{name}_warned: [{warned}]\n{name}_disallowed: [{refused}]\n' for name, (warned, refused) in WORDS.items()])
FORBIDDEN = COMMON + ''.join(f'{name}_enabled: false\n' for name in FEATURES)

# What a long run must have seen on both servers.
CROSSINGS = [f'{name} {how}' for name in (*THRESHOLDS, *WORDS, 'tombstones') for how in ('warns', 'refuses')] + \
    [f'{name} refuses' for name in FEATURES] + ['unlogged_batch warns', 'zero_ttl_on_twcs warns']


def crossing(message, how):
    """(what was crossed, the figures that must agree) of a warning or an error; None if it is about no limit."""
    if found := re.match(r'Guardrail (\w+?)(?:_enabled)? violated: (.*)', message, re.S):
        name, rest = found.groups()
        figures = re.findall(r'(?<=values )\[.*?\]' if name in WORDS else r'\b\d+\b', rest)
        return f'{name} {how}', ' '.join(figures[:1] if re.search('timestamp|twcs', name) else figures)
    if found := re.match(r'Read \d+ live rows and (\d+) tombstone', message):
        return 'tombstones warns', found[1]
    if found := re.match(r'Batch for .* is of size ([\d.]+)(KiB)?', message):
        return 'batch_size warns', found[1] if found[2] else f'{int(found[1]) / 1024:.3f}'
    if found := re.match(r'Unlogged batch covering (\d+)', message):
        return 'unlogged_batch warns', found[1]
    if 'READ_TOO_MANY_TOMBSTONES' in message or message.startswith('Batch too large'):
        return f"{'batch_size' if message.startswith('Batch') else 'tombstones'} refuses", ''
    return None


def notices(answer):
    """What an answer warns of or is refused for, in a form that both servers share. Cassandra repeats warnings, and
    warns of tombstones for each partition or page of an aggregate: the greatest count stands for them."""
    if answer.kind.startswith('error'):
        return {crossing(answer.text, 'refuses')} - {None}
    found = {crossing(text, 'warns') or (text[:60], '') for text in answer.warnings}
    counts = sorted((n for n in found if n[0] == 'tombstones warns'), key=lambda n: int(n[1]))
    return found - set(counts[:-1])


def tombstones(answer):
    """The count of a warning, infinity for a refusal, or else 0."""
    found = dict(notices(answer))
    return math.inf if 'tombstones refuses' in found else int(found.get('tombstones warns', 0))


def differences(ours, real):
    """One text for each limit about which the answers disagree."""
    mine, other = notices(ours), notices(real)
    found = []
    for what in sorted({what for what, _ in mine ^ other if not what.startswith('tombstones')}):
        shown = [sorted(figures for name, figures in one if name == what) or 'none' for one in (mine, other)]
        found.append(f'notice {what}: ours {shown[0]} real {shown[1]}' + f' ({ours.text} / {real.text})' * bool(ours.text))
    a, b = tombstones(ours), tombstones(real)
    return found + [f"{'more' if a > b else 'fewer'} tombstones: ours {a} real {b}"] * (a != b)
