"""sstableverify --leveldb: LevelDB's own table reader reads what a node writes."""
import ctypes
import random
import struct

import pytest

import driver
from test_nodetool import ok
from test_operations import directory, tool

COMPRESSORS = ['LZ4', 'Snappy', 'Deflate', 'Zstd', None]


@pytest.fixture(scope='module')
def files(node):
    """An SSTable for each compressor: random blocks, compressible ones, and a value of many chunks."""
    noise = random.Random(1).randbytes
    rows = [noise(1000) for _ in range(100)] + [bytes(1000)] * 100 + [noise(100) * 5000]
    with driver.connected(node) as session:
        driver.keyspace_of(session, 'ks')
        for name in COMPRESSORS:
            compression = f"'class': '{name}Compressor', 'min_compress_ratio': 1.1" if name else "'enabled': false"
            session.execute(f'CREATE TABLE t_{name} (k int, c int, v blob, PRIMARY KEY (k, c)) '
                            f'WITH compression = {{{compression}}}')
            insert = session.prepare(f'INSERT INTO t_{name} (k, c, v) VALUES (0, ?, ?)')
            for row in enumerate(rows):
                session.execute(insert, row)
    ok(node, 'flush', 'ks')
    ok(node, 'compact', 'ks')
    return {name: next(directory(node, 'ks', f't_{name}'.lower()).glob('*-Data.ldb')) for name in COMPRESSORS}


@pytest.mark.parametrize('name', COMPRESSORS)
def test_every_compression(files, name):
    assert files[name].read_bytes().endswith(b'ILCHUNKS') == (name not in ('Snappy', None))
    assert str(files[name]) in tool('sstableverify', '--leveldb', '-v', files[name])


def test_damage_that_only_leveldb_sees(files, tmp_path):
    """Within a chunk whose checksum is right, Ilion does not verify the block's own checksum."""
    data = bytearray(files['LZ4'].read_bytes())
    index, = struct.unpack('>Q', data[-28:-20])
    assert data[index:index + 2] == data[index + 2:index + 4], 'the first chunk is stored uncompressed'
    length = data[index] & 0x7f | data[index + 1] << 7
    data[length - 1] ^= 1
    xxh3 = ctypes.CDLL('libxxhash.so.0').XXH3_64bits
    xxh3.argtypes, xxh3.restype = [ctypes.c_char_p, ctypes.c_size_t], ctypes.c_uint64
    struct.pack_into('>I', data, length, xxh3(bytes(data), length) & 0xffffffff)
    copy = tmp_path / '1-Data.ldb'
    copy.write_bytes(data)
    tool('sstableverify', copy)
    assert tool('sstableverify', '-l', copy, status=1) == \
        f'sstableverify: {copy}: LevelDB cannot read the table: Corruption: block checksum mismatch\n'
