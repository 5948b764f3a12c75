/* choice.c: which tables a request is about. */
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
    const table **tables;
    unsigned n;
} choice;

static void choose(choice *c, const table *t)
{
    c->tables = arena_grow(&c->q->arena, c->tables, c->n, sizeof *c->tables);
    c->tables[c->n++] = t;
}

static void choose_all_of(choice *c, const keyspace *ks)
{
    table_list tables = keyspace_stored_tables(request_schema(c->q), ks, &c->q->arena);
    for (unsigned i = 0; i < tables.n; i++)
        choose(c, tables.p[i]);
}

/* "name" of the one keyspace given, or "keyspace.name". */
static int choose_named(choice *c, const char *name)
{
    const char *dot = strchr(name, '.'), *ks = request_param(c->q, "keyspace");
    const table *t = NULL;
    if (dot) {
        ks = arena_str(&c->q->arena, bytes_of(name, (size_t)(dot - name)));
        name = dot + 1;
    }
    if (!ks)
        return err_set(&c->q->err, ERR_INVALID, "parameter \"table\" requires \"keyspace\"");
    int r = request_find_table(c->q, ks, name, &t);
    if (!t)
        return r;
    if (t->flags & TABLE_VIRTUAL)
        return no_table(c->q, ks, name);
    choose(c, t);
    return 0;
}

int request_tables(admin_request *q, table_list *ret)
{
    const schema *s = request_schema(q);
    const char *const *names, *const *keyspaces;
    unsigned n_names = request_values(q, "table", &names);
    unsigned n_keyspaces = request_values(q, "keyspace", &keyspaces);
    choice c = {q};
    int r = 0;
    for (unsigned i = 0; i < n_names && r == 0; i++)
        r = choose_named(&c, names[i]);
    for (unsigned i = 0; i < n_keyspaces && r == 0; i++) {
        const keyspace *ks = schema_keyspace(s, keyspaces[i]);
        if (!ks) /* it must exist even if every table names its own */
            r = no_keyspace(q, keyspaces[i]);
        else if (!n_names)
            choose_all_of(&c, ks);
    }
    for (unsigned i = 0; !n_names && !n_keyspaces && i < s->n_keyspaces; i++)
        choose_all_of(&c, s->keyspaces[i]);
    *ret = (table_list){.p = c.tables, .n = c.n};
    return r;
}

int request_one_table(admin_request *q, const table **ret)
{
    table_list tables;
    int r = request_tables(q, &tables);
    if (r < 0)
        return r;
    if (tables.n != 1 || !request_param(q, "table"))
        return err_set(&q->err, ERR_INVALID,
                       "parameters \"keyspace\" and \"table\" must name one table");
    *ret = tables.p[0];
    return 0;
}
