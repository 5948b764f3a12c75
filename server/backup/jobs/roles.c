#include "server/backup/jobs/roles.h"

#include "base/must.h"
#include "cql/auth/auth.h"
#include "server/backup/catalog/records.h"

/* `roles` is last, so that a restore that is interrupted writes a role's other rows again. */
static const struct auth_table {
    const char *name;
    const char *owner; /* the column with the role that a row describes; NULL: it stands alone */
} auth_tables[] = {
    {"cidr_groups", NULL},
    {"role_permissions", NULL},
    {"resource_role_permissons_index", NULL},
    {"role_members", "member"},
    {"network_permissions", "role"},
    {"cidr_permissions", "role"},
    {"identity_to_role", "role"},
    {"roles", "role"},
};
#define DEFAULT_ROLE "cassandra"

static const table *table_of(const backup_task *t, const struct auth_table *x)
{
    return schema_table(t->node->fixed, "system_auth", x->name);
}

/* A backup has checked that the live replicas have every write at QUORUM. With an even replication
 * factor, they can be one fewer than a quorum. */
static int co_fn run(backup_task *t, const char *text, const bytes *values, unsigned n,
                     cql_result *ret)
{
    static const consistency levels[] = {CL_QUORUM, CL_THREE, CL_TWO, CL_ONE};
    int r = ERR_UNAVAILABLE;
    for (size_t i = 0; i < ARRAY_LEN(levels) && r == ERR_UNAVAILABLE; i++) {
        query q = {bytes_str(text), NULL, levels[i], CL_SERIAL, n, values};
        q.timestamp_us = NO_TIMESTAMP;
        t->err = (err_info){0};
        r = cql_query(t->node->cql, TASK_REQUEST(t), &(cql_client){0}, &q, ret);
    }
    return r < 0 ? err_set(&t->err, r, "system_auth: %s", arena_strdup(&t->arena, t->err.text)) : 0;
}

/* The columns [from, to), each followed by `after`. */
static const char *list_columns(const table *x, unsigned from, unsigned to, const char *after,
                                const char *between, arena *a)
{
    const char *list = "";
    for (unsigned i = from; i < to; i++)
        list =
            arena_printf(a, "%s%s%s%s", list, i > from ? between : "", x->columns[i].name, after);
    return list;
}

int co_fn roles_save(backup_task *t, buf *out)
{
    for (size_t i = 0; i < ARRAY_LEN(auth_tables); i++) {
        const table *x = table_of(t, &auth_tables[i]);
        cql_result all;
        int r = run(t,
                    arena_printf(&t->arena, "SELECT %s FROM system_auth.%s",
                                 list_columns(x, 0, x->n_columns, "", ", ", &t->arena), x->name),
                    NULL, 0, &all);
        if (r < 0)
            return r;
        buf_vint(out, x->n_columns);
        buf_vint(out, all.n_rows);
        for (size_t k = 0; k < all.n_rows * x->n_columns; k++)
            buf_nullable(out, all.values[k]);
    }
    return 0;
}

/* ---- restoring ---- */

typedef struct saved_rows {
    unsigned n;
    bytes *values; /* row by row */
} saved_rows;

static saved_rows read_rows(reader *in, const table *x, arena *a)
{
    in->bad |= rd_vint(in) != x->n_columns;
    saved_rows rows = {rd_count(in, x->n_columns)};
    rows.values = arena_array(a, bytes, (size_t)rows.n * x->n_columns + 1);
    for (size_t i = 0; i < (size_t)rows.n * x->n_columns && !in->bad; i++) {
        const column *c = &x->columns[i % x->n_columns];
        bytes value = rows.values[i] = rd_nullable(in);
        in->bad |= value.p ? type_validate(c->type, value, NULL) < 0 : c->kind < COLUMN_STATIC;
    }
    return rows;
}

int roles_check(backup_task *t, bytes saved)
{
    reader in = reader_of(saved);
    for (size_t i = 0; i < ARRAY_LEN(auth_tables) && saved.n; i++)
        read_rows(&in, table_of(t, &auth_tables[i]), &t->arena);
    return in.bad ? err_set(&t->err, ERR_CORRUPT, "The backup's roles are malformed") : 0;
}

typedef struct restoring {
    backup_task *task;
    bool replace;
    map existing; /* names of roles */
    map kept;     /* those of them that stay as they are */
    unsigned written;
} restoring;

/* A node creates the default role with the timestamp 0 or 1. Until it is altered, it gives way. */
static int co_fn find_existing(restoring *x)
{
    cql_result all;
    int r =
        run(x->task, "SELECT role, writetime(salted_hash) FROM system_auth.roles", NULL, 0, &all);
    for (size_t i = 0; r == 0 && i < all.n_rows; i++) {
        bytes name = all.values[2 * i], written = all.values[2 * i + 1];
        bool is_new =
            bytes_eq_str(name, DEFAULT_ROLE) && written.n == 8 && get_be64(written.p) <= 1;
        map_put(&x->existing, name, x);
        if (!x->replace && !is_new)
            map_put(&x->kept, name, x);
    }
    return r;
}

static int co_fn insert_row(backup_task *t, const table *x, const bytes *row)
{
    cql_result done;
    const char *markers = "?";
    for (unsigned i = 1; i < x->n_columns; i++)
        markers = arena_printf(&t->arena, "%s, ?", markers);
    return run(t,
               arena_printf(&t->arena, "INSERT INTO system_auth.%s (%s) VALUES (%s)", x->name,
                            list_columns(x, 0, x->n_columns, "", ", ", &t->arena), markers),
               row, x->n_columns, &done);
}

/* An INSERT would make it another role, whose open connections lose their rights. */
static int co_fn update_role(backup_task *t, const table *x, const bytes *row)
{
    cql_result done;
    bytes *values = arena_array(&t->arena, bytes, x->n_columns);
    for (unsigned i = 0; i < x->n_columns; i++)
        values[i] = row[(i + 1) % x->n_columns];
    return run(t,
               arena_printf(&t->arena, "UPDATE system_auth.roles SET %s WHERE role = ?",
                            list_columns(x, 1, x->n_columns, " = ?", ", ", &t->arena)),
               values, x->n_columns, &done);
}

static int co_fn insert_if_missing(backup_task *t, const table *x, const bytes *row)
{
    cql_result found;
    unsigned n_key = x->n_partition + x->n_clustering;
    int r = run(t,
                arena_printf(&t->arena, "SELECT * FROM system_auth.%s WHERE %s", x->name,
                             list_columns(x, 0, n_key, " = ?", " AND ", &t->arena)),
                row, n_key, &found);
    return r < 0 || found.n_rows ? r : insert_row(t, x, row);
}

static int co_fn restore_row(restoring *s, backup_task *t, const struct auth_table *kind,
                             const bytes *row)
{
    const table *x = table_of(t, kind);
    if (!kind->owner)
        return s->replace ? insert_row(t, x, row) : insert_if_missing(t, x, row);
    bytes owner = row[table_column(x, bytes_str(kind->owner))->ordinal];
    if (!owner.p || map_get(&s->kept, owner))
        return 0;
    if (strcmp(kind->name, "roles") != 0)
        return insert_row(t, x, row);
    s->written++;
    return map_get(&s->existing, owner) ? update_role(t, x, row) : insert_row(t, x, row);
}

int co_fn roles_restore(backup_task *t, bytes saved, bool replace, unsigned *ret_written)
{
    restoring s = {t, replace, {.arena = &t->arena}, {.arena = &t->arena}};
    reader in = reader_of(saved);
    backup_task each;
    task_init(&each, t->node, t->effort);
    int r = find_existing(&s);
    for (size_t i = 0; i < ARRAY_LEN(auth_tables) && r == 0; i++) {
        const table *x = table_of(t, &auth_tables[i]);
        saved_rows rows = read_rows(&in, x, &t->arena);
        for (size_t k = 0; k < rows.n && !in.bad && r == 0; k++) {
            arena_reset(&each.arena);
            if ((r = restore_row(&s, &each, &auth_tables[i], rows.values + k * x->n_columns)) < 0)
                t->err = each.err;
        }
    }
    task_done(&each);
    if (r < 0)
        return r;
    default_role_follow(t->node->cql, TASK_REQUEST(t), DEFAULT_ROLE);
    *ret_written = s.written;
    return 0;
}
