/* indexes.c: declares, rebuilds and lists the indexes of a table. See index.h. */
#include "storage/files/files.h"
#include "storage/flush/flush.h"
#include "storage/index/index.h"
#include "storage/index/terms_file.h"

/* An index is new unless the table's indexes are declared for the first time since the start. */
void co_fn storage_set_indexers(storage *s, const uuid *table, indexer *const *all, unsigned n)
{
    must_be_home(s);
    storage_table *t = table_get(s, table);
    TABLE_HOLD(t, s->env);
    autofree storage_index **bases = xmalloc((n + 1) * sizeof *bases);
    for (unsigned i = 0; i < n; i++)
        bases[i] = &all[i]->base;
    bool are_new = t->has_declared_indexers;
    table_set_indexers(t, INDEXERS_OF_TERMS, all, n);
    attached_declare(s, t, &(index_declaration){&terms_kind, bases, n, are_new});
    for (unsigned i = 0; i < n; i++)
        if (!memtable_is_indexed_by(t->version->memtables[0], bases[i]))
            flush_soon(s, t, s->env);
}

int co_fn storage_rebuild_index(storage *s, const uuid *table, uint64_t number, err_info *err)
{
    return attached_rebuild(s, table, &terms_kind, number, err);
}

bool storage_has_built_index(storage *s, const uuid *table, uint64_t number)
{
    return attached_is_built(table_find(s, table), &terms_kind, number);
}

unsigned storage_list_terms_files(storage *s, const uuid *table, const storage_index *index,
                                  arena *a, const terms_file_info **ret)
{
    storage_table *t = table_find(s, table);
    if (!t)
        return 0;
    table_version *v = table_version_ref(t);
    terms_file_info *all = arena_array(a, terms_file_info, v->n_sstables);
    unsigned n = 0;
    for (unsigned i = 0; i < v->n_sstables; i++) {
        attached_file *f = attached_find(v->sstables[i], &terms_kind, index);
        if (f)
            all[n++] = (terms_file_info){arena_strdup(a, sstable_path(v->sstables[i])),
                                         ((terms_file *)f)->postings, f->size};
        attached_file_unref(f);
    }
    table_version_leave(s, v);
    *ret = all;
    return n;
}
