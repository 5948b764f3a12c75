/* lookup.c: see lookup.h. */
#include "storage/index/lookup.h"

#include "storage/index/terms_file.h"

enum { CHECK_ENTRIES = 256, CHECK_BYTES = 64 << 10 };

void lookup_init(lookup *state, storage *s, storage_table *t, const request *rq,
                 const index_lookup *q)
{
    *state = (lookup){s, t, rq, *q};
    arena_init(&state->scratch, 2048);
}

void lookup_done(lookup *state)
{
    if (state->table)
        counters_add_examined(table_counters_of(state->table, state->rq->env->worker),
                              state->entries, state->bytes);
    if (state->is_admitted)
        attached_end_scan(state->storage);
    arena_done(&state->scratch);
    buf_done(&state->probed);
}

/* Returns a reference to the SSTable's index (terms) file, or NULL if it is missing or cannot serve
 * this query. A terms file omits the values that had expired when its SSTable was created. They are
 * live again for a query with an earlier time, as after the clock was set back. */
attached_file *lookup_find_file(const lookup *state, const sstable *of)
{
    const sstable_stats *st = sstable_get_stats(of);
    const bool may_omit_live = st->max_ttl_s != NO_TTL && state->q.now_s < st->created_s &&
                               st->min_local_deletion_s <= st->created_s;
    return state->q.terms.match == TERM_ANY || may_omit_live
               ? NULL
               : attached_find(of, &terms_kind, &state->q.terms.index->base);
}

int co_fn lookup_step(lookup *x, size_t size)
{
    if (x->scratch.used)
        arena_reset(&x->scratch);
    x->bytes += size;
    return ++x->entries % CHECK_ENTRIES == 0 || size >= CHECK_BYTES ? request_checkpoint(x->rq) : 0;
}

bool lookup_accepts(lookup *x, bytes term)
{
    const term_search *s = &x->q.terms;
    return !lookup_is_past_term(x, term) && (!s->accepts || s->accepts(s, term, &x->scratch));
}

int co_fn lookup_matches(lookup *x, bytes key, bytes value, deletion covering)
{
    const term_search *s = &x->q.terms;
    bytes prefix, rest;
    row r;
    uint8_t part = entry_part(x->storage->o.partitioner, key, &prefix, &rest);
    if (part != PART_ROW && part != PART_STATIC)
        return 0;
    if (s->match == TERM_ANY)
        return 1;
    int result = entry_decode_row(bytes_from(key, prefix.n), value, &x->scratch, &r, x->rq->err);
    if (result < 0)
        return result;
    if (!deletion_is_none(covering))
        row_apply_deletion(&r, covering);
    if (s->is_in_row)
        return s->is_in_row(s, prefix, &r, &x->scratch);
    term_list terms = s->index->terms(s->index, prefix, &r, &x->scratch);
    for (uint32_t i = 0; i < terms.n; i++)
        if (bytes_cmp(terms.p[i], s->from) >= 0 && lookup_accepts(x, terms.p[i]))
            return 1;
    return 0;
}
