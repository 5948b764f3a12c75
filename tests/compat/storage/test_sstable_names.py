"""A node on a new disk does not reuse the names of SSTables."""
import pathlib


def test_sstable_names_are_not_used_again_on_a_new_disk(make_node):
    names = []
    for _ in range(2):
        node = make_node()
        node.stop()
        names.append({p.name for p in pathlib.Path(node.dir, 'data').glob('*/*/*-Data.ldb')})
    assert names[0] and not names[0] & names[1]
