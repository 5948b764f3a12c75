#include "server/thrift/calls/data_migration.h"

#include "cql/auth/access.h"

enum { PAGE_ROWS = 2048, KEYS_AT_ONCE = 256, YIELD_EVERY = 32 };

/* A column that is declared in only one of the two definitions. */
typedef struct moving_column {
    bytes name, clustering; /* encoded */
    const type *type;       /* of its values in the new definition */
    column_id id;           /* while it is declared */
    bool declared;          /* in the new definition */
} moving_column;

typedef struct migration_walk {
    thrift_context *x;
    const data_migration *change;
    map drafts; /* the columns of change->after by name */
    size_t n;
    moving_column *columns;
    bool deletes_originals;
    data_migration_count count;
    request rq;     /* its arena is that of the current page */
    mutation *move; /* for the current partition */
} migration_walk;
typedef int co_fn migration_visit(migration_walk *w, const partition *p);

/* ---- scanning all rows ---- */

static void resume(read_command *cmd, const read_result *r)
{
    const partition *p = &r->partitions[r->n_partitions - 1];
    cmd->resume_key = p->key;
    cmd->resume_clustering =
        r->partition_finished || !p->n_rows ? BYTES_NULL : p->rows[p->n_rows - 1]->clustering;
}

/* Alternates between two arenas, because the position to resume from points into the last page. */
static int co_fn walk(migration_walk *w, read_command *cmd, migration_visit *visit)
{
    arena pages[2];
    read_result *found;
    int r = 0;
    bool more = true;
    arena_init(&pages[0], 64 << 10);
    arena_init(&pages[1], 64 << 10);
    for (unsigned at = 0; more && r == 0; at ^= 1) {
        arena_reset(&pages[at]);
        w->rq.arena = &pages[at];
        r = thrift_read(w->x, &w->change->before, cmd, &pages[at], &found);
        for (uint32_t i = 0; r == 0 && i < found->n_partitions; i++) {
            r = visit(w, &found->partitions[i]);
            if (i % YIELD_EVERY == 0)
                env_yield(w->rq.env); /* let client requests run */
        }
        more = r == 0 && found->more && found->n_partitions;
        if (more)
            resume(cmd, found);
    }
    arena_done(&pages[0]);
    arena_done(&pages[1]);
    return r;
}

static read_command all_rows(const migration_walk *w)
{
    return (read_command){
        .table = w->change->before.layout.table->id,
        .partitioner = w->x->node->info.partitioner,
        .with_static = w->change->before.layout.shape == SHAPE_STATIC,
        .limit = PAGE_ROWS,
        .partition_limit = UINT32_MAX,
        .now_s = thrift_now_s(w->x),
    };
}

/* Finds the end of the next batch of keys; null: the end of the ring. */
static int co_fn next_keys(const migration_walk *w, bytes from, bytes *ret)
{
    arena page;
    read_result *found;
    buf end = {0};
    read_command cmd = all_rows(w);
    cmd.from = from;
    cmd.static_only = true;
    cmd.partition_limit = 1;
    cmd.limit = KEYS_AT_ONCE;
    arena_init(&page, 16 << 10);
    int r = thrift_read(w->x, &w->change->before, &cmd, &page, &found);
    *ret = BYTES_NULL;
    if (r == 0 && found->more && found->n_partitions) {
        key_encode_partition(cmd.partitioner, found->partitions[found->n_partitions - 1].key, &end);
        buf_u8(&end, 0xff);
        *ret = arena_copy(w->x->rq.arena, buf_view(&end));
    }
    buf_done(&end);
    arena_done(&page);
    return r;
}

/* ---- validating values ---- */

static const column_draft *first_of_kind(const table_draft *d, column_kind kind)
{
    for (unsigned i = 0; i < d->n_columns; i++)
        if (d->columns[i].kind == kind)
            return &d->columns[i];
    return NULL;
}

/* The column in the new definition; NULL if that has none of the same name and kind. */
static const column_draft *drafted(const migration_walk *w, const column *old)
{
    const column_draft *new = map_get(&w->drafts, old->name_bytes);
    return new &&new->kind == old->kind ? new : NULL;
}

static int check_value(const migration_walk *w, const type *t, bytes value, bytes key)
{
    err_info why = {0};
    if (!value.p || type_validate(t, value, &why) == 0)
        return 0;
    const resource on = {ON_DATA, w->change->after->keyspace, w->change->after->name};
    if (!access_has(w->x->node->cql, &w->x->rq, MAY_SELECT, &on))
        return err_set(w->x->rq.err, ERR_CONFIG, "A stored value does not fit the new definition");
    return err_set(w->x->rq.err, ERR_CONFIG,
                   "A value in the row of key 0x%s does not fit the new definition: %s",
                   type_to_text(w->rq.arena, type_native(TYPE_BLOB), key, false) + 2, why.text);
}

static int check_row(const migration_walk *w, const row *r, bytes key)
{
    const table *t = w->change->before.layout.table;
    int e = 0;
    for (uint32_t i = 0; r && i < r->n_cells && e == 0; i++) {
        const column *old = table_column_by_id(t, r->cells[i].column);
        const column_draft *new = old ? drafted(w, old) : NULL;
        if (new)
            e = check_value(w, new->type, r->cells[i].value, key);
    }
    return e;
}

static int co_fn check_partition(migration_walk *w, const partition *p)
{
    const table_draft *after = w->change->after;
    int r = after->n_columns && w->change->before.layout.table->n_partition == 1
                ? check_value(w, first_of_kind(after, COLUMN_PARTITION)->type, p->key, p->key)
                : 0;
    if (r == 0)
        r = check_row(w, p->static_row, p->key);
    for (uint32_t i = 0; i < p->n_rows && r == 0; i++)
        r = check_row(w, p->rows[i], p->key);
    return r;
}

/* Whether a new type may reject values that the old one accepted. */
static bool needs_check(const migration_walk *w)
{
    const table *t = w->change->before.layout.table;
    for (unsigned i = 0; i < t->n_columns; i++) {
        const column *old = &t->columns[i];
        const column_draft *new = drafted(w, old);
        if (new && !type_is_value_compatible(old->type, new->type))
            return true;
    }
    return false;
}

/* ---- columns that move ---- */

static void add_moving(migration_walk *w, bytes name, const type *t, bool declared)
{
    const column_layout *v = &w->change->before.layout;
    w->columns[w->n++] = (moving_column){.name = name,
                                         .clustering = column_encode(v, BYTES_NULL, name),
                                         .type = t,
                                         .id = column_id_of(name),
                                         .declared = declared};
}

static void find_undeclared(migration_walk *w)
{
    const table_draft *after = w->change->after;
    const table *t = w->change->before.layout.table;
    const type *others = first_of_kind(after, COLUMN_REGULAR)->type;
    w->columns = arena_array(w->x->rq.arena, moving_column, t->n_columns);
    for (unsigned i = 0; i < t->n_columns; i++) {
        bytes name = t->columns[i].name_bytes;
        if (t->columns[i].kind == COLUMN_STATIC && !drafted(w, &t->columns[i]))
            add_moving(w, name, others, false);
    }
}

static void find_declared(migration_walk *w)
{
    const table *t = w->change->before.layout.table;
    w->columns = arena_array(w->x->rq.arena, moving_column, t->n_columns);
    for (unsigned i = 0; i < t->n_columns; i++)
        if (t->columns[i].kind == COLUMN_STATIC)
            add_moving(w, t->columns[i].name_bytes, t->columns[i].type, true);
}

static void put_static(migration_walk *w, cell c)
{
    row *r = w->move->static_row;
    r->cells = arena_grow(w->rq.arena, r->cells, r->n_cells, sizeof c);
    r->cells[r->n_cells++] = c;
}

static row *put_row(migration_walk *w, bytes clustering)
{
    mutation *m = w->move;
    m->rows = arena_grow(w->rq.arena, m->rows, m->n_rows, sizeof *m->rows);
    m->rows[m->n_rows] =
        (row){.clustering = clustering, .live = LIVENESS_NONE, .deletion = DELETION_NONE};
    return &m->rows[m->n_rows++];
}

/* Moves a value from its own row into the static row. */
static void move_to_static(migration_walk *w, const moving_column *c, cell value)
{
    put_row(w, c->clustering)->deletion = (deletion){value.timestamp, (int32_t)thrift_now_s(w->x)};
    value.column = c->id;
    put_static(w, value);
}

/* Moves a value from the static row into its own row. The timestamp is raised by one, because
 * declaring the column may have deleted that row at the original timestamp. */
static void move_to_row(migration_walk *w, const moving_column *c, cell value)
{
    int64_t original = value.timestamp++;
    row *r = put_row(w, c->clustering);
    r->n_cells = 1;
    r->cells = arena_new(w->rq.arena, cell);
    r->cells[0] = value;
    r->cells[0].column = w->change->before.layout.value->id;
    column_keep_name(&w->change->before.layout, BYTES_NULL, c->name, r,
                     (liveness){value.timestamp, value.ttl_s, value.local_s});
    if (w->deletes_originals)
        put_static(w, (cell){.column = c->id,
                             .flags = CELL_TOMBSTONE,
                             .local_s = (int32_t)thrift_now_s(w->x),
                             .timestamp = original});
}

static const cell *find_value(const migration_walk *w, const moving_column *c, const partition *p)
{
    if (!c->declared)
        return p->static_row ? row_find(p->static_row, c->id) : NULL;
    const row *r = partition_find_row(p, c->clustering);
    return r ? row_find(r, w->change->before.layout.value->id) : NULL;
}

/* Adds the partition's moves to w->move. */
static int move_cells(migration_walk *w, const partition *p)
{
    for (size_t i = 0; i < w->n; i++) {
        const cell *c = find_value(w, &w->columns[i], p);
        if (!c || !cell_is_live(c, thrift_now_s(w->x)))
            continue;
        bool declared = w->columns[i].declared;
        if (declared && type_validate(w->columns[i].type, c->value, NULL) < 0) {
            w->count.left++;
            continue;
        }
        int r = declared ? 0 : check_value(w, w->columns[i].type, c->value, p->key);
        if (r < 0)
            return r;
        (declared ? move_to_static : move_to_row)(w, &w->columns[i], *c);
        w->count.moved++;
    }
    return 0;
}

static int co_fn move_partition(migration_walk *w, const partition *p)
{
    row statics = {.live = LIVENESS_NONE, .deletion = DELETION_NONE};
    mutation m = {.table = w->change->before.layout.table->id,
                  .key = p->key,
                  .deletion = DELETION_NONE,
                  .static_row = &statics};
    const mutation *one = &m;
    w->move = &m;
    int r = move_cells(w, p);
    w->move = NULL;
    if (r < 0)
        return r;
    if (!statics.n_cells)
        m.static_row = NULL;
    else
        row_sort(&statics, w->rq.arena);
    write_request write = {&one, &w->change->before.keyspace, 1, w->change->before.cl,
                           WRITE_SIMPLE};
    return m.static_row || m.n_rows ? coordinate_load(w->x->node->coordinator, &w->rq, &write) : 0;
}

static int by_clustering(const void *a, const void *b)
{
    return bytes_cmp(((const moving_column *)a)->clustering,
                     ((const moving_column *)b)->clustering);
}

/* Works in batches of keys. Moved values leave tombstones, of which one read may scan only a
 * limited number, and rows without any of the columns do not fill a page. */
static int co_fn move_columns(migration_walk *w)
{
    int r = 0;
    if (!w->n)
        return 0;
    qsort(w->columns, w->n, sizeof *w->columns, by_clustering);
    read_command cmd = all_rows(w);
    clustering_slice *slices = arena_array(w->x->rq.arena, clustering_slice, w->n);
    for (size_t i = 0; i < w->n; i++)
        slices[i] = slice_of_row(w->columns[i].clustering, w->x->rq.arena);
    cmd.n_slices = (uint32_t)w->n;
    cmd.slices = slices;
    do {
        read_command some = cmd;
        r = next_keys(w, cmd.from, &some.to);
        if (r == 0)
            r = walk(w, &some, move_partition);
        cmd.from = some.to;
    } while (r == 0 && cmd.from.p);
    return r;
}

int co_fn data_migration_prepare(thrift_context *x, const data_migration *c)
{
    migration_walk w = {.x = x, .change = c, .rq = x->rq};
    w.drafts = table_draft_names(c->after, x->rq.arena);
    read_command cmd = all_rows(&w);
    int r = needs_check(&w) ? walk(&w, &cmd, check_partition) : 0;
    if (r < 0)
        return r;
    find_undeclared(&w);
    return move_columns(&w);
}

int co_fn data_migration_finish(thrift_context *x, const data_migration *c)
{
    migration_walk w = {.x = x, .change = c, .rq = x->rq, .deletes_originals = true};
    w.drafts = table_draft_names(c->after, x->rq.arena);
    find_undeclared(&w);
    return move_columns(&w);
}

int co_fn data_migration_move_declared(thrift_context *x, const thrift_target *t,
                                       data_migration_count *ret)
{
    data_migration now = {.before = *t};
    now.before.is_internal = true;
    migration_walk w = {.x = x, .change = &now, .rq = x->rq, .deletes_originals = true};
    find_declared(&w);
    int r = move_columns(&w);
    *ret = w.count;
    return r;
}
