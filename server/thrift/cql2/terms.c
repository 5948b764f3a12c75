#include <strings.h>

#include "server/thrift/columns/checks.h"
#include "server/thrift/cql2/cql2.h"

bytes cql2_term_text(const cql2_run *q, const cql2_term *t)
{
    return t->marker < 0 ? t->text : q->values->v[t->marker];
}

/* Converts a date to a time UUID, so that '2011-01-01'..'2012-01-01' selects that year's
 * columns. */
static int uuid_of_time(const cql2_run *q, const cql2_term *t, bytes *ret)
{
    bytes ms;
    uuid u;
    bool negative = t->text.p[0] == '-';
    if (negative ||
        type_from_text(q->x->rq.arena, type_native(TYPE_TIMESTAMP), t->text, &ms, NULL) < 0)
        return ERR_INVALID;
    u = uuid_time((int64_t)get_be64(ms.p) * 1000, 0, env_random(q->x->rq.env));
    *ret = arena_copy(q->x->rq.arena, uuid_bytes(&u));
    return 0;
}

/* Bound values are the bytes themselves; they are checked where they are written. */
int cql2_value(const cql2_run *q, const cql2_term *t, const type *type, bytes *ret)
{
    bool is_uuid = type->kind == TYPE_UUID || type->kind == TYPE_TIMEUUID;
    if (t->marker < 0 && is_uuid && t->text.n && uuid_of_time(q, t, ret) == 0)
        return 0;
    if (t->marker < 0)
        return type_from_text(q->x->rq.arena, type, t->text, ret, q->x->rq.err);
    *ret = q->values->v[t->marker];
    return 0;
}

int cql2_column_name(const cql2_run *q, const cql2_term *t, const column_layout *v, bytes *ret)
{
    if (t->marker >= 0 || t->text.n)
        return cql2_value(q, t, column_name_type(v), ret);
    *ret = BYTES_EMPTY;
    return 0;
}

bytes cql2_key_name(const table *t)
{
    const char *name = t->partition_columns[0].name;
    return strcasecmp(name, "key") ? t->partition_columns[0].name_bytes : BYTES_LIT("KEY");
}

bool cql2_is_key(const cql2_run *q, const cql2_term *t, const table *table)
{
    return bytes_eq_nocase(cql2_term_text(q, t), cql2_key_name(table));
}

int cql2_keys_of(const cql2_run *q, const cql2_keys *k, const column_layout *v,
                 thrift_list_bytes *ret)
{
    if (!cql2_is_key(q, &k->name, v->table))
        return err_set(q->x->rq.err, ERR_INVALID,
                       "Expected key '%s' to be present in WHERE clause for '%s'",
                       arena_str(q->x->rq.arena, cql2_key_name(v->table)), v->table->name);
    ret->v = arena_array(q->x->rq.arena, bytes, k->values.n);
    ret->n = 0;
    for (uint32_t i = 0; i < k->values.n; i++) {
        bytes key;
        int r = cql2_value(q, &k->values.at[i], v->table->key_type, &key);
        if (r == 0)
            r = thrift_check_key(v, key, q->x->rq.err);
        if (r < 0)
            return r;
        ret->v[ret->n++] = key;
    }
    return 0;
}

int cql2_check_table(const cql2_run *q, const column_layout *v)
{
    if (v->table->n_partition == 1 && v->shape != SHAPE_SUPER)
        return 0;
    return err_set(q->x->rq.err, ERR_INVALID,
                   "%s has %s, which CQL 2 does not support; use CQL 3 or Thrift calls",
                   v->table->name,
                   v->shape == SHAPE_SUPER ? "super columns" : "a key of several columns");
}

void cql2_set_keyspace(const cql2_run *q, const cql2_table *t)
{
    if (t->keyspace.p)
        q->x->keyspace = arena_str(q->x->rq.arena, t->keyspace);
}
