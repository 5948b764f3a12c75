#include "server/thrift/columns/checks.h"

#include <stdio.h>

#include "model/key.h"
#include "server/thrift/columns/cells.h"

int thrift_check_key(const column_layout *v, bytes key, err_info *e)
{
    if (key.n == 0)
        return err_set(e, ERR_INVALID, "Key may not be empty");
    if (key.n > PARTITION_KEY_MAX)
        return err_set(e, ERR_INVALID, "Key length of %zu is longer than maximum of %d", key.n,
                       PARTITION_KEY_MAX);
    return type_validate(v->table->key_type, key, e);
}

/* ---- names ---- */

static int check_name_length(const char *what, bytes name, err_info *e)
{
    if (name.n > COLUMN_NAME_MAX)
        return err_set(e, ERR_INVALID, "%s name length must not be greater than %d", what,
                       COLUMN_NAME_MAX);
    if (name.n == 0)
        return err_set(e, ERR_INVALID, "%s name must not be empty", what);
    return 0;
}

static int check_super(const column_layout *v, bytes super, err_info *e)
{
    int r = check_name_length("supercolumn", super, e);
    return r < 0 ? r : column_check_name(v, BYTES_NULL, super, false, e);
}

static int check_name(const column_layout *v, bytes super, bytes name, err_info *e)
{
    int r = check_name_length("column", name, e);
    return r < 0 ? r : column_check_name(v, super, name, false, e);
}

int thrift_check_names(const column_layout *v, bytes super, const bytes *names, size_t n,
                       err_info *e)
{
    int r = 0;
    for (size_t i = 0; i < n && r == 0; i++)
        r = check_name(v, super, names[i], e);
    return r;
}

int thrift_check_parent(const column_layout *v, bytes super, err_info *e)
{
    if (!super.p)
        return 0;
    if (v->shape != SHAPE_SUPER)
        return err_set(e, ERR_INVALID, "columnfamily alone is required for standard CF %s",
                       v->table->name);
    return check_super(v, super, e);
}

int thrift_check_path(const column_layout *v, bytes super, bytes column, err_info *e)
{
    const char *cf = v->table->name;
    if (v->shape != SHAPE_SUPER && super.p)
        return err_set(e, ERR_INVALID, "supercolumn parameter is invalid for standard CF %s", cf);
    if (v->shape != SHAPE_SUPER && !column.p)
        return err_set(e, ERR_INVALID, "column parameter is not optional for standard CF %s", cf);
    if (v->shape == SHAPE_SUPER && !super.p)
        return err_set(e, ERR_INVALID, "supercolumn parameter is not optional for super CF %s", cf);
    int r = super.p ? check_super(v, super, e) : 0;
    return r < 0 || !column.p ? r : thrift_check_names(v, super, &column, 1, e);
}

int thrift_check_path_or_parent(const column_layout *v, bytes super, bytes column, err_info *e)
{
    const char *cf = v->table->name;
    if (v->shape != SHAPE_SUPER && super.p)
        return err_set(e, ERR_INVALID, "supercolumn may not be specified for standard CF %s", cf);
    if (v->shape == SHAPE_SUPER && !super.p && column.p)
        return err_set(e, ERR_INVALID,
                       "A column cannot be specified without specifying a super column for "
                       "removal on super CF %s",
                       cf);
    int r = super.p ? check_super(v, super, e) : 0;
    return r < 0 || !column.p ? r : thrift_check_names(v, super, &column, 1, e);
}

/* ---- predicates ---- */

static int check_bound(const column_layout *v, bytes super, bytes bound, const char *which,
                       err_info *e)
{
    if (bound.n > COLUMN_NAME_MAX)
        return err_set(e, ERR_INVALID, "range %s length cannot be larger than %d", which,
                       COLUMN_NAME_MAX);
    return bound.n ? column_check_name(v, super, bound, true, e) : 0;
}

static int check_range(const column_layout *v, bytes super, const thrift_slice_range *r,
                       err_info *e)
{
    if (r->count < 0)
        return err_set(e, ERR_INVALID, "get_slice requires non-negative count");
    int err = check_bound(v, super, r->start, "start", e);
    if (err == 0)
        err = check_bound(v, super, r->finish, "finish", e);
    if (err < 0 || r->start.n == 0 || r->finish.n == 0)
        return err;
    bytes low = r->reversed ? r->finish : r->start, high = r->reversed ? r->start : r->finish;
    bytes from = column_bound(v, super, low, false), to = column_bound(v, super, high, true);
    if (bytes_cmp(from, to) > 0)
        return err_set(e, ERR_INVALID,
                       "range finish must come after start in the order of traversal");
    return 0;
}

int thrift_check_predicate(const column_layout *v, bytes super, const thrift_slice_predicate *p,
                           err_info *e)
{
    if (!p->has_column_names && !p->slice_range)
        return err_set(e, ERR_INVALID,
                       "predicate column_names and slice_range may not both be null");
    if (p->has_column_names && p->slice_range)
        return err_set(e, ERR_INVALID,
                       "predicate column_names and slice_range may not both be present");
    return p->slice_range ? check_range(v, super, p->slice_range, e)
                          : thrift_check_names(v, super, p->column_names.v, p->column_names.n, e);
}

/* ---- writes ---- */

/* Names that are no text are shown as blobs are. */
static void show_name(bytes name, char *out, size_t cap)
{
    bool text = true;
    for (size_t i = 0; i < name.n; i++)
        text &= name.p[i] >= ' ' && name.p[i] < 0x7f;
    size_t n = 0;
    for (size_t i = 0; i < name.n && n + 3 < cap; i++)
        n += (size_t)(text ? snprintf(out + n, cap - n, "%c", name.p[i])
                           : snprintf(out + n, cap - n, "%02x", name.p[i]));
    out[n] = 0;
}

static int check_column_value(const column_layout *v, const thrift_column *c, err_info *e)
{
    const type *t = column_value_type(v, c->name);
    if (type_validate_input(t, c->value, NULL) == 0)
        return 0;
    err_info why = {0};
    char name[80];
    type_validate_input(t, c->value, &why);
    show_name(c->name, name, sizeof name);
    return err_set(e, ERR_INVALID, "(%s) [%s][%s][%s] failed validation", why.text,
                   v->table->keyspace, v->table->name, name);
}

int thrift_check_column(const column_layout *v, const thrift_column *c, err_info *e)
{
    if (c->has_ttl && c->ttl <= 0)
        return err_set(e, ERR_INVALID, "ttl must be positive");
    if (c->has_ttl && c->ttl > MAX_TTL_S)
        return err_set(e, ERR_INVALID, "ttl is too large. requested (%d) maximum (%d)", c->ttl,
                       MAX_TTL_S);
    int64_t ttl = c->has_ttl ? c->ttl : v->table->options.default_time_to_live_s;
    int r = ttl && v->now_s + ttl > v->max_expiry_s
                ? v->expiry_overflow(v->arg, v->table, ttl, !c->has_ttl)
                : 0;
    if (r < 0)
        return r;
    if (!c->value.p)
        return err_set(e, ERR_INVALID, "Column value is required");
    if (!c->has_timestamp)
        return err_set(e, ERR_INVALID, "Column timestamp is required");
    return check_column_value(v, c, e);
}

static int check_new_column(const column_layout *v, bytes super, const thrift_column *c,
                            err_info *e)
{
    bool whole = !super.p && v->shape != SHAPE_SUPER; /* most are: the name is the path */
    int r = whole ? check_name(v, super, c->name, e) : thrift_check_path(v, super, c->name, e);
    return r < 0 ? r : thrift_check_column(v, c, e);
}

static int check_increments(const column_layout *v, const thrift_column_or_super_column *c,
                            err_info *e)
{
    if (c->counter_column)
        return thrift_check_path(v, BYTES_NULL, c->counter_column->name, e);
    const thrift_counter_super_column *s = c->counter_super_column;
    int r = 0;
    for (size_t i = 0; i < s->columns.n && r == 0; i++)
        r = thrift_check_path(v, s->name, s->columns.v[i].name, e);
    return r;
}

static int check_addition(const column_layout *v, const thrift_column_or_super_column *c,
                          err_info *e)
{
    int given = !!c->column + !!c->super_column + !!c->counter_column + !!c->counter_super_column;
    if (given != 1)
        return err_set(e, ERR_INVALID,
                       "ColumnOrSuperColumn must have one (and only one) of column, super_column, "
                       "counter and counter_super_column");
    bool counts = c->counter_column || c->counter_super_column;
    if (counts != table_is_counter(v->table))
        return err_set(e, ERR_INVALID, "invalid operation for %scommutative columnfamily %s",
                       counts ? "non " : "", v->table->name);
    if (counts)
        return check_increments(v, c, e);
    if (c->column)
        return check_new_column(v, BYTES_NULL, c->column, e);
    int r = 0;
    for (size_t i = 0; i < c->super_column->columns.n && r == 0; i++)
        r = check_new_column(v, c->super_column->name, &c->super_column->columns.v[i], e);
    return r;
}

static int check_deletion(const column_layout *v, const thrift_deletion *d, err_info *e)
{
    if (d->super_column.p && v->shape != SHAPE_SUPER)
        return err_set(e, ERR_INVALID,
                       "Deletion of super columns is not possible on a standard ColumnFamily "
                       "(KeyspaceName=%s ColumnFamilyName=%s)",
                       v->table->keyspace, v->table->name);
    int r = d->super_column.p ? check_super(v, d->super_column, e) : 0;
    if (r == 0 && d->predicate && d->predicate->has_column_names) /* they count, not a slice */
        r = thrift_check_names(v, d->super_column, d->predicate->column_names.v,
                               d->predicate->column_names.n, e);
    else if (r == 0 && d->predicate)
        r = thrift_check_predicate(v, d->super_column, d->predicate, e);
    if (r == 0 && v->shape == SHAPE_CELLS && d->predicate && d->predicate->slice_range)
        r = cell_check_slice_deletion(v, d->predicate->slice_range->start,
                                      d->predicate->slice_range->finish, e);
    if (r == 0 && !d->has_timestamp && !table_is_counter(v->table))
        r = err_set(e, ERR_INVALID,
                    "Deletion timestamp is not optional for non commutative column family %s",
                    v->table->name);
    return r;
}

int thrift_check_mutation(const column_layout *v, const thrift_mutation *m, err_info *e)
{
    if (!m->column_or_supercolumn == !m->deletion)
        return err_set(e, ERR_INVALID,
                       "mutation must have one and only one of column_or_supercolumn or deletion");
    return m->deletion ? check_deletion(v, m->deletion, e)
                       : check_addition(v, m->column_or_supercolumn, e);
}

/* ---- ranges of keys ---- */

int thrift_check_key_range(const thrift_key_range *r, err_info *e)
{
    if (!r->start_key.p == !r->start_token.p || !r->end_key.p == !r->end_token.p)
        return err_set(e, ERR_INVALID,
                       "exactly one each of {start key, start token} and {end key, end token} "
                       "must be specified");
    if (r->start_token.p && r->end_key.p)
        return err_set(e, ERR_INVALID, "start token + end key is not a supported key range");
    if (r->count <= 0)
        return err_set(e, ERR_INVALID, "maxRows must be positive");
    return 0;
}
