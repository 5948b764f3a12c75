"""Gives a node a past before its start: writes its history as docs/internals/formats.md describes it."""
import ctypes
import ctypes.util
import json
import os
import re
import time

from conftest import ROOT

TIERS = (5, 2160), (60, 2880), (600, 2016)  # step in seconds, records
HEADER = (ROOT / 'server/admin/monitor/sample.h').read_text()
NAMES = [name.lower() for name in re.findall(r'(?m)^    SAMPLE_(\w+),', HEADER)]
VALUES_OF_0_7 = 45


def vint(n):
    return bytes([n]) if n < 128 else bytes([n & 127 | 128]) + vint(n >> 7)


def put_all(node, records):
    leveldb, error = ctypes.CDLL(ctypes.util.find_library('leveldb')), ctypes.c_char_p()

    def call(name, *args):
        function = getattr(leveldb, f'leveldb_{name}')
        function.restype = ctypes.c_void_p
        return ctypes.c_void_p(function(*args))

    os.makedirs(f'{node.dir}/saved_caches', exist_ok=True)
    options, writing = call('options_create'), call('writeoptions_create')
    call('options_set_create_if_missing', options, 1)
    db = call('open', options, f'{node.dir}/saved_caches/history'.encode(), ctypes.byref(error))
    assert not error.value, error.value
    for key, value in records:
        call('put', db, writing, key, ctypes.c_size_t(len(key)), value, ctypes.c_size_t(len(value)), ctypes.byref(error))
    call('close', db)
    assert not error.value, error.value


def sample_records(from_s, to_s, reading_at):
    """What is left of the samples at to_s. A period repeats the reading of its start."""
    for tier, (step_s, records) in enumerate(TIERS):
        for period in range(max(from_s // step_s, to_s // step_s - records), to_s // step_s):
            if reading := reading_at(period * step_s):
                reading = {'readings': 1, 'ms': 5000, 'nodes_up': 1, 'detail_readings': 1, 'detail_ms': 5000, **reading}
                names = NAMES if 'process_ms' in reading else NAMES[:VALUES_OF_0_7]
                values = b''.join(vint(int(reading.get(name, 0)) * step_s // 5) for name in names)
                yield (bytes([tier]) + (period % records).to_bytes(2, 'big'),
                       vint(2 * period * step_s) + vint(len(names)) + values + b'\0\0')


def page_records(node, events):
    for hour in {time_s // 3600 for time_s, _, _ in events}:
        page = [{'key': text, 'kind': kind, 'text': text, 'nodes': [node.host], 'count': 1, 'begin_ms': 1000 * time_s,
                 'end_ms': 1000 * time_s} for time_s, kind, text in events if time_s // 3600 == hour]
        yield bytes([128]) + (hour % 192).to_bytes(2, 'big'), vint(2 * hour) + json.dumps(page).encode()


def write_history(node, from_s, reading_at, events=()):
    """reading_at(time_s) returns values of five seconds, by their names in sample.h, or None if the node was down.
    One without process_ms is stored as by release 0.7.0. events: (time_s, kind, text)."""
    put_all(node, [*sample_records(from_s, int(time.time()), reading_at), *page_records(node, events)])
