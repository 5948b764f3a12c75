/* user_types.c: compares the user types that both clusters have under one name. */
#include "model/type/type_match.h"
#include "tools/migrate/migrate.h"

typedef struct resolver {
    type_resolver base;
    arena *arena;
} resolver;

/* A type that a field uses is compared in its own turn, so it needs no fields here. */
static const type *find_name(const type_resolver *r, const char *keyspace, const char *name)
{
    arena *a = ((const resolver *)r)->arena;
    type *t = arena_new(a, type);
    *t = (type){.kind = TYPE_UDT, .keyspace = keyspace, .name = arena_strdup(a, name)};
    return t;
}

/* From the current row of system_schema.types. NULL: a field has a type that Ilion lacks. */
static const type *type_of_row(const cursor *c, const char *keyspace, arena *a)
{
    const resolver r = {{find_name, keyspace}, a};
    const char **names = cursor_texts(c, "field_names", a);
    const char **texts = cursor_texts(c, "field_types", a);
    type *t = (type *)find_name(&r.base, keyspace, cursor_text(c, "type_name", a));
    const type **args = NULL;
    for (unsigned i = 0; names[i] && texts[i] && i < UINT16_MAX; i++, t->n_args++) {
        args = arena_grow(a, args, i, sizeof *args);
        if (type_parse_cql(a, bytes_str(texts[i]), &r.base, &args[i], NULL) < 0)
            return NULL;
    }
    t->args = args;
    t->fields = names;
    return t;
}

static int compare_type(migration *m, const type *from, err_info *e)
{
    arena *a = &m->arena;
    cursor c;
    cursor_open_system(
        &c, &m->sides[TARGET],
        "SELECT * FROM system_schema.types WHERE keyspace_name = ? AND type_name = ?",
        from->keyspace, from->name, a);
    const type *to = cursor_next(&c) ? type_of_row(&c, from->keyspace, a) : NULL;
    if (to && (!type_holds_values(from, to, a) || type_moves_fields(from, to))) {
        type_contrast types = type_contrast_of(from, to, a);
        migrate_problem(m, "Type %s.%s is %s on the source, but %s on the target", from->keyspace,
                        from->name, types.from, types.to);
    }
    return cursor_close(&c, e);
}

int user_types_compare(migration *m, const char *keyspace, err_info *e)
{
    cursor c;
    int r = 0;
    cursor_open_system(&c, &m->sides[SOURCE],
                       "SELECT * FROM system_schema.types WHERE keyspace_name = ?", keyspace, NULL,
                       &m->arena);
    while (r == 0 && cursor_next(&c)) {
        const type *from = type_of_row(&c, keyspace, &m->arena);
        r = from ? compare_type(m, from, e) : 0;
    }
    return cursor_close(&c, e) < 0 ? e->code : r;
}
