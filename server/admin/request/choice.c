/* choice.c: which tables a request is about. */
#include "base/vec.h"
#include "server/admin/request/request.h"

int request_find_table(admin_request *q, const char *keyspace, const char *name, const table **ret)
{
    const schema *s = request_schema(q);
    if (!schema_keyspace(s, keyspace))
        return no_keyspace(q, keyspace);
    *ret = name ? schema_table(s, keyspace, name) : NULL;
    return name && !*ret ? no_table(q, keyspace, name) : 0;
}

typedef struct choice {
    admin_request *q;
    const schema *schema;
    vec(chosen_table) tables;
} choice;

static void choose(choice *c, const table *t)
{
    arena *a = &c->q->arena;
    vec_push(&c->tables,
             (chosen_table){t->id, arena_strdup(a, t->keyspace), arena_strdup(a, t->name)});
}

static void choose_all_of(choice *c, const keyspace *ks)
{
    table_list tables = keyspace_stored_tables(c->schema, ks, &c->q->arena);
    for (unsigned i = 0; i < tables.n; i++)
        choose(c, tables.p[i]);
}

static int choose_one(choice *c, const char *ks, const char *name)
{
    if (!schema_keyspace(c->schema, ks))
        return no_keyspace(c->q, ks);
    const table *t = schema_table(c->schema, ks, name);
    if (!t || t->flags & TABLE_VIRTUAL)
        return no_table(c->q, ks, name);
    choose(c, t);
    return 0;
}

/* "name" of the one keyspace given, or "keyspace.name". */
static int choose_named(choice *c, const char *name)
{
    const char *dot = strchr(name, '.'), *ks = request_param(c->q, "keyspace");
    if (dot) {
        ks = arena_str(&c->q->arena, bytes_of(name, (size_t)(dot - name)));
        name = dot + 1;
    }
    if (!ks)
        return err_set(&c->q->err, ERR_INVALID, "parameter \"table\" requires \"keyspace\"");
    return choose_one(c, ks, name);
}

static int choose_keyspace(choice *c, const char *name)
{
    const keyspace *ks = schema_keyspace(c->schema, name);
    if (!ks)
        return no_keyspace(c->q, name);
    choose_all_of(c, ks);
    return 0;
}

/* A keyspace must exist even if every table names its own. */
static int check_keyspace(choice *c, const char *name)
{
    return schema_keyspace(c->schema, name) ? 0 : no_keyspace(c->q, name);
}

static int choose_by_params(choice *c, const char *kind, int (*fn)(choice *c, const char *value),
                            bool *ret_any)
{
    int r = 0;
    for (unsigned i = 0; i < c->q->n_params && r == 0; i++)
        if (strcmp(c->q->params[i].name, kind) == 0) {
            r = fn(c, c->q->params[i].value);
            *ret_any = true;
        }
    return r;
}

int request_tables(admin_request *q, const chosen_table **ret, unsigned *ret_n)
{
    node *n = q->node;
    choice c = {.q = q, .schema = coordinator_schema(n->coordinator, n->home)};
    bool any = false;
    int r = choose_by_params(&c, "table", choose_named, &any);
    if (r == 0)
        r = choose_by_params(&c, "keyspace", any ? check_keyspace : choose_keyspace, &any);
    for (unsigned i = 0; !any && i < c.schema->n_keyspaces; i++)
        choose_all_of(&c, c.schema->keyspaces[i]);
    chosen_table *copy = arena_array(&q->arena, chosen_table, c.tables.n + 1);
    if (c.tables.n)
        memcpy(copy, c.tables.p, c.tables.n * sizeof *copy);
    *ret = copy;
    *ret_n = (unsigned)c.tables.n;
    vec_done(&c.tables);
    schema_unref((schema *)c.schema);
    return r;
}
