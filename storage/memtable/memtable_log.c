/* memtable_log.c: what of the commit log a memtable holds, and so keeps from being discarded. */
#include "base/must.h"
#include "storage/memtable/memtable.h"

void memtable_note_replayed(memtable *m, unsigned stream, uint64_t segment)
{
    must(stream < m->n_streams);
    _Atomic uint64_t *first = &m->streams[stream].first_segment;
    uint64_t known = atomic_load(first);
    while ((!known || segment < known) && !atomic_compare_exchange_weak(first, &known, segment))
        ;
}

uint64_t memtable_first_segment(const memtable *m, unsigned stream)
{
    must(stream < m->n_streams);
    return atomic_load(&m->streams[stream].first_segment);
}

bool memtable_needs_log(const memtable *m)
{
    for (unsigned i = 0; i < m->n_streams; i++)
        if (memtable_first_segment(m, i))
            return true;
    return false;
}

void memtable_set_positions(memtable *m, uint64_t *positions, unsigned n)
{
    must(m->sealed && !m->positions && n <= m->n_streams);
    for (unsigned i = 0; positions && i < n; i++)
        if (atomic_load(&m->streams[i].end) > positions[i])
            positions[i] = atomic_load(&m->streams[i].end);
    m->positions = positions;
}
