/* dump_log.c: see dump_log.h. */
#include "tools/sstable/dump_log.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "storage/format/entry.h"
#include "storage/log/commitlog.h"
#include "tools/sstable/dump_internal.h"

enum { SEGMENT_ID_AT = 8 };

typedef struct gap {
    uint64_t from, to;
} gap;

typedef struct log_dump {
    tool *tool;
    const dump_options *options;
    FILE *to;
    const char *path;
    segment_reader reader;
    vec(gap) gaps;
    arena room; /* of one record */
    entry_list entries;
    bool damaged;
} log_dump;

static void tell_damage(log_dump *l, const char *what)
{
    err_info e = {0};
    err_set(&e, ERR_CORRUPT, "%s: %s", l->path, what);
    tool_complain(l->tool, &e);
    l->damaged = true;
}

/* ---- records ---- */

static const char *table_name(log_dump *l, const uuid *id, const table *t)
{
    char text[UUID_TEXT];
    return t ? arena_printf(&l->room, "%s.%s", t->keyspace, t->name)
             : arena_strdup(&l->room, uuid_format(*id, text));
}

typedef struct pair {
    bytes key, value;
} pair;

static int by_key(const void *a, const void *b)
{
    return bytes_cmp(((const pair *)a)->key, ((const pair *)b)->key);
}

/* In the order of an SSTable; a mutation may have any. */
static pair *sorted_entries(log_dump *l, partitioner p, const mutation *m, size_t *ret_n)
{
    entry_list_fill(&l->entries, p, m);
    size_t n = l->entries.entries.n;
    pair *pairs = arena_array(&l->room, pair, n + 1);
    for (size_t i = 0; i < n; i++) {
        const entry *e = &l->entries.entries.p[i];
        pairs[i] = (pair){arena_join(&l->room, l->entries.prefix, e->key), e->value};
    }
    qsort(pairs, n, sizeof *pairs, by_key);
    *ret_n = n;
    return pairs;
}

static int put_mutation(log_dump *l, const record *rec, uuid table, bytes encoded)
{
    mutation m;
    int r = mutation_decode(encoded, &l->room, &m, NULL);
    if (r < 0)
        return r;
    const schema *s = l->tool->schema;
    target x = {.table = s ? schema_table_by_id(s, &table) : NULL};
    dump_origin from = {strrchr(l->path, '/') ? strrchr(l->path, '/') + 1 : l->path,
                        table_name(l, &table, x.table), rec->offset};
    dump d = {.tool = l->tool, .target = &x, .options = l->options, .origin = &from};
    size_t n;
    const pair *entries = sorted_entries(l, x.partitioner, &m, &n);
    dump_init(&d, l->to);
    for (size_t i = 0; i < n && r == 0; i++)
        r = dump_entry(&d, entries[i].key, entries[i].value);
    dump_end_partition(&d);
    dump_done(&d);
    return r;
}

static int put_record(log_dump *l, const record *rec)
{
    size_t at = 0;
    uuid table;
    bytes m;
    int r;
    while ((r = record_next(rec, &at, &table, &m, NULL)) > 0)
        if ((r = put_mutation(l, rec, table, m)) < 0)
            return r;
    return r;
}

/* ---- a segment ---- */

static void note_gap(log_dump *l, uint64_t from, uint64_t to)
{
    gap g = {from, to};
    if (from < to)
        vec_push(&l->gaps, g);
}

static void take_records(log_dump *l)
{
    segment_reader *s = &l->reader;
    uint64_t behind = s->at;
    record rec;
    int r;
    while ((r = segment_next(s, &rec, NULL)) != 0) {
        s->gap = 0; /* what is behind damage is wanted, too */
        if (r < 0)
            continue;
        note_gap(l, behind, rec.offset);
        behind = rec.end;
        if (put_record(l, &rec) < 0)
            tell_damage(l, arena_printf(&l->room, "the record at offset %" PRIu64 " is malformed",
                                        rec.offset));
        arena_reset(&l->room);
    }
    uint64_t end = s->ended ? s->at - RECORD_HEADER : s->reused ? behind : s->file.n;
    while (!s->ended && end > behind && s->file.p[end - 1] == 0)
        end--; /* set aside for what was to come */
    note_gap(l, behind, end);
}

static void tell_gaps(log_dump *l)
{
    for (size_t i = 0; i < l->gaps.n; i++) {
        gap g = l->gaps.p[i];
        if (g.from < l->reader.synced)
            tell_damage(l, arena_printf(&l->room,
                                        "%" PRIu64 " bytes from offset %" PRIu64 " on are damaged",
                                        g.to - g.from, g.from));
        else
            fprintf(stderr,
                    "%s: %s: %" PRIu64 " bytes from offset %" PRIu64
                    " on are an unfinished write, which was never synced\n",
                    l->tool->name, l->path, g.to - g.from, g.from);
    }
}

/* An archive may have given the file another name. */
static uint64_t segment_id(const char *path, bytes content)
{
    const char *slash = strrchr(path, '/');
    uint64_t id = 0;
    if (!commitlog_name_parse(slash ? slash + 1 : path, &id) && content.n >= SEGMENT_HEADER)
        id = get_be64(content.p + SEGMENT_ID_AT);
    return id;
}

int dump_log(tool *t, const char *path, const dump_options *o, FILE *to, err_info *err)
{
    log_dump l = {.tool = t, .options = o, .to = to, .path = path};
    arena file;
    bytes content;
    err_info why = {0};
    arena_init(&file, 4096);
    arena_init(&l.room, 4096);
    int r = env_read_file(t->env, path, SEGMENT_FILE_MAX, &file, &content, err);
    if (r == 0) {
        if (segment_open(&l.reader, content, segment_id(path, content), &why) < 0)
            tell_damage(&l, why.text);
        take_records(&l);
        tell_gaps(&l);
    }
    entry_list_done(&l.entries);
    vec_done(&l.gaps);
    arena_done(&l.room);
    arena_done(&file);
    return r < 0 ? r : l.damaged ? ERR_CORRUPT : 0;
}
