/* Any bytes as a directory that Cassandra wrote: for each file a path, a newline, a u16 length and
 * the content. Everything is searched, verified and read; a folder's schema.cql gives the table.
 * Most seeds have no CRC.db and no compression, so that changes get past the checksums. What the
 * reader yields must survive the encoding that takes it to the replicas. */
#include "base/must.h"
#include "model/schema/schema_internal.h"
#include "runtime/sim/sim.h"
#include "storage/cassandra/cassandra_reader.h"
#include "storage/cassandra/catalog.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void unpack(env *e, reader in, arena *a)
{
    for (const uint8_t *end; (end = memchr(in.p, '\n', rd_left(&in)));) {
        char *path = arena_printf(a, "/d/%s", arena_str(a, rd_take(&in, (size_t)(end - in.p))));
        rd_u8(&in);
        size_t n = rd_be16(&in);
        bytes content = rd_take(&in, n < rd_left(&in) ? n : rd_left(&in));
        if (in.bad)
            return;
        env_mkdirs(e, arena_str(a, bytes_of(path, (size_t)(strrchr(path, '/') - path))), NULL);
        env_write_new(e, path, content, NULL);
    }
}

/* Every user type has the fields (text, frozen<set<int>>, int), but `point` has (int, text). */
static const type *find_user_type(const type_resolver *r, const char *keyspace, const char *name)
{
    static const char *const fields[] = {"a", "b", "c"};
    arena *a = *(arena *const *)(r + 1);
    const type *tuple;
    const char *text = strcmp(name, "point") ? "tuple<text, set<int>, int>" : "tuple<int, text>";
    must(type_parse_cql(a, bytes_str(text), NULL, &tuple, NULL) == 0);
    type *t = arena_new(a, type);
    *t = (type){.kind = TYPE_UDT,
                .n_args = tuple->n_args,
                .args = tuple->args,
                .keyspace = keyspace,
                .name = arena_strdup(a, name),
                .fields = fields};
    return t;
}

/* NULL: no node would have such a table. */
static table *table_of(const catalog_entry *from, arena *a)
{
    struct {
        type_resolver base;
        arena *arena;
    } types = {{find_user_type, "k"}, a};
    table_draft d = {.keyspace = "k", .name = "t", .flags = from->flags};
    d.options = table_options_default;
    for (const catalog_column *c = from->columns; c < from->columns + from->n_columns; c++) {
        column_draft one = {c->name_bytes, NULL, c->kind,
                            c->kind < COLUMN_STATIC ? c->position : -1, c->desc};
        if (type_parse_cql(a, bytes_str(c->type), &types.base, &one.type, NULL) < 0 ||
            (type_is_multicell(one.type) && c->kind < COLUMN_STATIC))
            return NULL;
        if (!*c->name && (d.flags & TABLE_SUPER) && one.type->kind == TYPE_MAP) {
            *array_add(a, d.columns, d.n_columns) =
                (column_draft){BYTES_LIT("column2"), one.type->args[0], COLUMN_CLUSTERING, 1};
            one.type = one.type->args[1];
        }
        one.name = *c->name                    ? one.name
                   : c->kind == COLUMN_REGULAR ? BYTES_LIT("v")
                                               : BYTES_LIT("c");
        *array_add(a, d.columns, d.n_columns) = one;
    }
    for (const catalog_column *c = from->dropped; c < from->dropped + from->n_dropped; c++)
        *array_add(a, d.dropped, d.n_dropped) = (dropped_column){
            c->name, type_native(TYPE_BLOB), column_id_of(c->name_bytes), c->dropped_us};
    table_draft_complete(&d, a);
    if (schema_check_table(&d, NULL) < 0)
        return NULL;
    table_draft_sort(&d, a);
    return table_of_draft(a, &d);
}

static void read_all(env *e, const cassandra_file *files, unsigned n, const table *t, arena *a)
{
    cassandra_reader *r = NULL;
    err_info err = {0};
    buf encoded = {0};
    mutation m, again;
    int result = cassandra_open(e, files, n, t, 0, &r, &err);
    while (result == 0 && (result = cassandra_next(r, a, &m, &err)) == 0) {
        encoded.n = 0;
        mutation_encode(&m, &encoded);
        must(mutation_decode(buf_view(&encoded), a, &again, NULL) == 0);
    }
    must(result == ERR_EOF || err.text[0]);
    buf_done(&encoded);
    cassandra_close(r);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    sim *s = sim_new(1);
    env *e = sim_env(s);
    arena a;
    arena_init(&a, 4096);
    unpack(e, reader_of(bytes_of(data, size)), &a);
    cassandra_files files = {0};
    cassandra_schema definitions;
    cassandra_find(e, "/d", NULL, &a, &files, NULL);
    cassandra_schema_read(e, &files, &a, &definitions, NULL);
    catalog c = {.env = e, .arena = &a, .by_name = {.arena = &a}};
    const catalog_entry *entry = files.n ? catalog_read_cql(&c, files.p) : NULL;
    table *t = entry ? table_of(entry, &a) : NULL;
    for (unsigned i = 0; i < files.n; i++) {
        cassandra_verify(e, &files.p[i], NULL);
        if (t)
            read_all(e, &files.p[i], 1, t, &a);
    }
    if (t && cassandra_must_merge(e, files.p, files.n, t))
        read_all(e, files.p, files.n, t, &a);
    if (t)
        map_done(&t->by_name);
    arena_done(&a);
    sim_free(s);
    return 0;
}
