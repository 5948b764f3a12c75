/* Restrictions at execution: partition keys, and clustering values as encoded slices. */
#include "base/alloc.h"
#include "cql/statement/guards.h"
#include "cql/where/restrictions.h"

#define PRODUCT_MAX 65536 /* of IN lists, keys or rows in one statement */

int check_product(exec *x, uint64_t n)
{
    if (n <= PRODUCT_MAX)
        return 0;
    return err_set(x->rq.err, ERR_INVALID,
                   "The IN restrictions of the statement name too many rows (more than %d)",
                   PRODUCT_MAX);
}

/* ---- values of one restriction ---- */

/* Of one value: a column's, or a tuple of several. */
static const type *restriction_type(const restriction *r)
{
    if (r->n_columns == 1)
        return r->columns[0]->type;
    return r->list ? r->list->type->args[0] : r->values[0]->type;
}

typedef struct value_order {
    const type *type;
    pace pace;
} value_order;

static int co_fn cmp_values(const void *a, const void *b, void *arg)
{
    value_order *o = arg;
    bytes x = *(const bytes *)a, y = *(const bytes *)b;
    pace_yield(&o->pace, x.n + y.n);
    return type_compare(o->type, x, y);
}

unsigned co_fn restriction_sort(const restriction *r, bytes *values, unsigned n)
{
    value_order order = {.type = restriction_type(r)};
    unsigned kept = 0;
    qsort_r(values, n, sizeof *values, cmp_values, &order);
    for (unsigned i = 0; i < n; i++)
        if (kept == 0 || cmp_values(&values[kept - 1], &values[i], &order) != 0)
            values[kept++] = values[i];
    return kept;
}

int restriction_list(const restriction *r, exec *x, unsigned *ret_n, bytes **ret)
{
    bytes list;
    int rc = term_list(r->list, x, &list, ret_n, ret);
    if (rc < 0)
        return rc;
    if (bytes_is_unset(list))
        return err_set(x->rq.err, ERR_INVALID, "Invalid unset value for column %s",
                       r->columns[0]->name);
    bool missing = !list.p;
    for (unsigned i = 0; i < *ret_n && !missing; i++) {
        elements it;
        bytes *item = &(*ret)[i];
        if (r->in_tuples && item->p && elements_open(r->list->type->args[0], *item, &it, NULL) == 0)
            elements_next(&it, item);
        missing = !item->p;
    }
    if (missing)
        return err_set(x->rq.err, ERR_INVALID, "Invalid null value in condition for column %s",
                       r->columns[0]->name);
    return check_product(x, *ret_n);
}

int restriction_split(const restriction *r, exec *x, bytes value, bytes *ret)
{
    elements it;
    if (r->n_columns == 1) {
        *ret = value;
        return 0;
    }
    int rc = elements_open(restriction_type(r), value, &it, x->rq.err);
    for (unsigned i = 0; i < r->n_columns && rc == 0; i++)
        if (!elements_next(&it, &ret[i]) || !ret[i].p)
            rc = err_set(x->rq.err, ERR_INVALID, "Invalid null value%s for column %s",
                         r->op == AST_EQ ? "" : " in condition", r->columns[i]->name);
    return rc;
}

/* The values of = or IN as they were given. */
static int given_values(const restriction *r, exec *x, unsigned *ret_n, bytes **ret)
{
    int rc = 0;
    if (r->list) {
        rc = restriction_list(r, x, ret_n, ret);
    } else {
        *ret = arena_array(x->rq.arena, bytes, r->n_values + 1);
        *ret_n = r->n_values;
        for (unsigned i = 0; i < r->n_values && rc == 0; i++) {
            rc = term_key_value(r->values[i], x, &(*ret)[i]);
            pace_yield(&x->pace, (*ret)[i].n);
        }
    }
    return rc;
}

/* Sorted, and each once. */
static int restriction_values(const restriction *r, exec *x, unsigned *ret_n, bytes **ret)
{
    int rc = given_values(r, x, ret_n, ret);
    if (rc == 0 && *ret_n > 1)
        *ret_n = restriction_sort(r, *ret, *ret_n);
    return rc;
}

/* The guardrail on the combinations of n restrictions that name partitions or rows. As in
 * Cassandra, a value that is given twice counts twice. */
static int guard_product(const restriction *const *all, unsigned n, exec *x, const char *what)
{
    int64_t product = 1;
    int rc = 0;
    for (unsigned i = 0; i < n && rc == 0 && product && product <= UINT32_MAX / 2; i++) {
        unsigned count = all[i]->n_values;
        bytes *values;
        if (all[i]->list)
            rc = given_values(all[i], x, &count, &values);
        product *= count;
        if (rc == 0 && count > 1)
            rc = guard_amount(x, GUARD_IN_PRODUCT, what, product);
    }
    return rc;
}

/* ---- partition keys ---- */

static int check_partition_key(exec *x, const table *t, bytes key)
{
    if (key.n > PARTITION_KEY_MAX)
        return err_set(x->rq.err, ERR_INVALID, "Key length of %zu is longer than maximum of %d",
                       key.n, PARTITION_KEY_MAX);
    if (key.n == 0 && t->n_partition == 1)
        return err_set(x->rq.err, ERR_INVALID, "Key may not be empty");
    return 0;
}

int restrictions_key(const restrictions *r, exec *x, bytes *ret)
{
    must(r->key_single);
    const table *t = r->table;
    bytes room[8];
    bytes *parts = t->n_partition <= 8 ? room : arena_array(x->rq.arena, bytes, t->n_partition);
    for (unsigned i = 0; i < t->n_partition; i++) {
        int rc = term_key_value(r->key[i]->values[0], x, &parts[i]);
        if (rc < 0)
            return rc;
    }
    *ret = t->n_partition == 1 ? parts[0] : partition_key_join(x->rq.arena, parts, t->n_partition);
    return check_partition_key(x, t, *ret);
}

/* The next combination, the last wheel turning fastest; false after the last. */
static bool next_combination(unsigned *at, const unsigned *n, unsigned wheels)
{
    for (unsigned i = wheels; i-- > 0;) {
        if (++at[i] < n[i])
            return true;
        at[i] = 0;
    }
    return false;
}

static int product_size(exec *x, const unsigned *n, unsigned wheels, unsigned *ret)
{
    uint64_t total = 1;
    for (unsigned i = 0; i < wheels; i++) {
        total *= n[i];
        int rc = check_product(x, total);
        if (rc < 0)
            return rc;
    }
    *ret = (unsigned)total;
    return 0;
}

int restrictions_keys(const restrictions *r, exec *x, unsigned *ret_n, const bytes **ret)
{
    must(r->key_complete);
    const table *t = r->table;
    unsigned wheels = t->n_partition, total = 0;
    bytes **values = arena_array(x->rq.arena, bytes *, wheels);
    unsigned *n = arena_array(x->rq.arena, unsigned, wheels),
             *at = arena_array(x->rq.arena, unsigned, wheels);
    bytes *parts = arena_array(x->rq.arena, bytes, wheels);
    for (unsigned i = 0; i < wheels; i++) {
        int rc = restriction_values(r->key[i], x, &n[i], &values[i]);
        if (rc < 0)
            return rc;
    }
    int rc = product_size(x, n, wheels, &total);
    if (rc == 0 && x->q->limits.guards && guards_of_read(x, t->keyspace) && !table_is_cdc_log(t))
        rc = guard_product(r->key, wheels, x, "partition key");
    if (rc < 0)
        return rc;
    bytes *keys = arena_array(x->rq.arena, bytes, total + 1);
    for (unsigned k = 0; k < total; k++) {
        for (unsigned i = 0; i < wheels; i++)
            parts[i] = values[i][at[i]];
        keys[k] = partition_key_join(x->rq.arena, parts, wheels);
        rc = check_partition_key(x, t, keys[k]);
        if (rc == 0)
            rc = pace_check(&x->pace, &x->rq, keys[k].n);
        if (rc < 0)
            return rc;
        next_combination(at, n, wheels);
    }
    *ret_n = total;
    *ret = keys;
    return 0;
}

/* ---- clustering ---- */

/* Types whose encoding is at most twice the value and a few bytes. */
static bool encoding_is_bounded(const type *t)
{
    return t->kind < TYPE_LIST && t->kind != TYPE_DECIMAL && t->kind != TYPE_VARINT &&
           t->kind != TYPE_DURATION;
}

static void put_clustering(const table *t, const bytes *values, unsigned n, uint8_t end, buf *b)
{
    if (end)
        clustering_encode_bound(&t->clustering, values, n, end, b);
    else
        clustering_encode(&t->clustering, values, n, b);
}

/* Straight into the arena where the size can be bounded. One byte of room stays behind the
 * encoding, zero, so that the end of a one-row slice needs no copy. */
bytes encode_clustering(const table *t, const bytes *values, unsigned n, uint8_t end, arena *a)
{
    size_t max = 8;
    bool bounded = true;
    for (unsigned i = 0; i < n; i++) {
        max += 3 * values[i].n + 24;
        bounded &= encoding_is_bounded(t->clustering.types[i]);
    }
    buf b = {0};
    if (bounded) {
        uint8_t *room = arena_alloc(a, max + 1);
        b = (buf){room, 0, max};
        put_clustering(t, values, n, end, &b);
        must(b.p == room);
        room[b.n] = 0;
        return bytes_of(room, b.n);
    }
    put_clustering(t, values, n, end, &b);
    uint8_t *copy = arena_alloc(a, b.n + 1);
    memcpy(copy, b.p, b.n);
    copy[b.n] = 0;
    bytes out = bytes_of(copy, b.n);
    buf_done(&b);
    return out;
}

/* Value vectors of the prefix: total of them, prefix_columns values each. */
static int prefix_vectors(const restrictions *r, exec *x, unsigned *ret_n, const bytes **ret)
{
    unsigned wheels = r->n_prefix, total = 1, width = r->prefix_columns;
    bytes **values = arena_array(x->rq.arena, bytes *, wheels + 1);
    unsigned *n = arena_array(x->rq.arena, unsigned, wheels + 1);
    unsigned *at = arena_array(x->rq.arena, unsigned, wheels + 1);
    for (unsigned i = 0; i < wheels; i++) {
        int rc = restriction_values(r->prefix[i], x, &n[i], &values[i]);
        if (rc < 0)
            return rc;
    }
    int rc = product_size(x, n, wheels, &total);
    if (rc == 0 && x->q->limits.guards && width == r->table->n_clustering &&
        guards_of_read(x, r->table->keyspace))
        rc = guard_product(r->prefix, wheels, x, "clustering key");
    if (rc == 0 && total > 1)
        rc = request_reserve(&x->rq, (size_t)total * width * sizeof(bytes));
    if (rc < 0)
        return rc;
    bytes *out = arena_array(x->rq.arena, bytes, (size_t)total * width + 1), *to = out;
    for (unsigned k = 0; k < total; k++) {
        for (unsigned i = 0; i < wheels; i++) {
            rc = restriction_split(r->prefix[i], x, values[i][at[i]], to);
            if (rc < 0)
                return rc;
            to += r->prefix[i]->n_columns;
        }
        next_combination(at, n, wheels);
    }
    *ret_n = total;
    *ret = out;
    return 0;
}

int restrictions_rows(const restrictions *r, exec *x, unsigned *ret_n, const bytes **ret,
                      const bytes **ret_values)
{
    const table *t = r->table;
    const bytes *vectors;
    int rc = prefix_vectors(r, x, ret_n, &vectors);
    if (rc < 0)
        return rc;
    bytes *out = arena_array(x->rq.arena, bytes, *ret_n + 1);
    for (unsigned i = 0; i < *ret_n && rc == 0; i++) {
        out[i] = encode_clustering(t, vectors + (size_t)i * r->prefix_columns, r->prefix_columns, 0,
                                   x->rq.arena);
        rc = pace_check(&x->pace, &x->rq, out[i].n);
    }
    *ret = out;
    *ret_values = vectors;
    return rc;
}

/* ---- slices ---- */

static bool is_greater(ast_operator op)
{
    return op == AST_GT || op == AST_GE;
}

typedef struct slices {
    unsigned n;
    clustering_slice *p;
} slices;

/* Sorts, drops empty ones, joins those that touch. */
static void slices_normalize(slices *s)
{
    unsigned kept = 0;
    if (s->n)
        qsort(s->p, s->n, sizeof *s->p, slice_order);
    for (unsigned i = 0; i < s->n; i++) {
        clustering_slice at = s->p[i];
        if (bytes_cmp(at.start, at.end) >= 0)
            continue;
        if (kept && bytes_cmp(at.start, s->p[kept - 1].end) <= 0) {
            if (bytes_cmp(at.end, s->p[kept - 1].end) > 0)
                s->p[kept - 1].end = at.end;
            continue;
        }
        s->p[kept++] = at;
    }
    s->n = kept;
}

static slices slices_intersect(slices a, slices b, arena *room)
{
    slices out = {0, arena_array(room, clustering_slice, (size_t)a.n + b.n + 1)};
    unsigned i = 0, k = 0;
    while (i < a.n && k < b.n) {
        bytes start = bytes_cmp(a.p[i].start, b.p[k].start) > 0 ? a.p[i].start : b.p[k].start;
        bool a_ends = bytes_cmp(a.p[i].end, b.p[k].end) < 0;
        bytes end = a_ends ? a.p[i].end : b.p[k].end;
        if (bytes_cmp(start, end) < 0)
            out.p[out.n++] = (clustering_slice){start, end};
        if (a_ends)
            i++;
        else
            k++;
    }
    return out;
}

/* The values of a bound: one, or a tuple's leading elements. */
static int bound_values(const restriction *r, exec *x, bytes *out, unsigned *ret_n)
{
    bytes v;
    int rc = term_key_value(r->values[0], x, &v);
    *ret_n = 0;
    if (rc < 0)
        return rc;
    if (r->n_columns == 1) {
        out[(*ret_n)++] = v;
        return 0;
    }
    elements it;
    rc = elements_open(r->values[0]->type, v, &it, x->rq.err);
    while (rc == 0 && *ret_n < r->n_columns && elements_next(&it, &out[*ret_n])) {
        if (!out[*ret_n].p)
            return err_set(x->rq.err, ERR_INVALID, "Invalid null value in condition for column %s",
                           r->columns[*ret_n]->name);
        ++*ret_n;
    }
    return rc;
}

/* Clustering values: those that rows have in common, and a bound for the next ones. */
typedef struct clustering_vector {
    bytes *values;
    unsigned prefix, n; /* of the bound */
} clustering_vector;

/* Rows whose columns after the prefix compare to the bound as op says, lexicographically; columns
 * may be ordered differently, so this is one slice for each column that may differ first. */
static slices bound_slices(const table *t, const clustering_vector *v, ast_operator op, arena *a)
{
    const bytes *vector = v->values;
    unsigned prefix = v->prefix;
    slices out = {0, arena_array(a, clustering_slice, v->n + 1)};
    for (unsigned i = 0; i < v->n; i++) {
        bool after = is_greater(op) != t->clustering.desc[prefix + i];
        bool inclusive = i == v->n - 1 && (op == AST_GE || op == AST_LE);
        clustering_slice *s = &out.p[out.n++];
        if (after) {
            s->start =
                encode_clustering(t, vector, prefix + i + 1, inclusive ? CK_BEFORE : CK_AFTER, a);
            s->end = encode_clustering(t, vector, prefix + i, CK_AFTER, a);
        } else {
            s->start = encode_clustering(t, vector, prefix + i, CK_BEFORE, a);
            s->end =
                encode_clustering(t, vector, prefix + i + 1, inclusive ? CK_AFTER : CK_BEFORE, a);
        }
    }
    slices_normalize(&out);
    return out;
}

/* Each column of a tuple gets two bounds, and these repeat the columns before it. */
static int co_fn reserve_bounds(exec *x, const clustering_vector *v)
{
    size_t size = 0;
    for (unsigned i = 0; i < v->prefix + v->n; i++)
        size += 3 * v->values[i].n + 24;
    return request_reserve(&x->rq, size * v->n);
}

/* expected: about how many slices will be appended in all. */
static void slices_append(slices *all, unsigned *cap, slices some, unsigned expected, arena *a)
{
    if (all->n + some.n > *cap) {
        *cap = 2 * all->n + some.n + expected;
        clustering_slice *p = arena_array(a, clustering_slice, *cap);
        if (all->n)
            memcpy(p, all->p, all->n * sizeof *p);
        all->p = p;
    }
    memcpy(all->p + all->n, some.p, some.n * sizeof *some.p);
    all->n += some.n;
}

/* The slices that exclusions cut out of one of n_prefixes prefixes. */
typedef struct hole_list {
    slices all;
    unsigned cap, n_prefixes;
} hole_list;

/* The rows that begin with the prefix and with a value of a != or NOT IN. */
static int add_holes(const restrictions *r, const restriction *b, exec *x, bytes *vector,
                     hole_list *holes)
{
    arena *a = x->rq.arena;
    unsigned n, width = r->prefix_columns + b->n_columns;
    bytes *values;
    int rc = restriction_values(b, x, &n, &values);
    if (rc == 0)
        rc = check_product(x, ((uint64_t)holes->all.n + n) * holes->n_prefixes);
    for (unsigned i = 0; rc == 0 && i < n; i++) {
        rc = restriction_split(b, x, values[i], vector + r->prefix_columns);
        if (rc < 0)
            return rc;
        clustering_slice hole = {encode_clustering(r->table, vector, width, CK_BEFORE, a),
                                 encode_clustering(r->table, vector, width, CK_AFTER, a)};
        slices_append(&holes->all, &holes->cap, (slices){1, &hole}, n, a);
        rc = pace_check(&x->pace, &x->rq, hole.start.n);
    }
    return rc;
}

/* What is left of a slice without the holes, which lie inside it. */
static slices slice_without(clustering_slice whole, slices holes, arena *a)
{
    slices_normalize(&holes);
    slices out = {holes.n + 1, arena_array(a, clustering_slice, holes.n + 1)};
    for (unsigned i = 0; i < out.n; i++)
        out.p[i] = (clustering_slice){i ? holes.p[i - 1].end : whole.start,
                                      i < holes.n ? holes.p[i].start : whole.end};
    return out;
}

static int apply_bound(const table *t, const restriction *b, exec *x, clustering_vector *v,
                       slices *s)
{
    int rc = bound_values(b, x, v->values + v->prefix, &v->n);
    if (rc == 0 && v->n > 1)
        rc = reserve_bounds(x, v);
    if (rc == 0)
        *s = slices_intersect(*s, bound_slices(t, v, b->op, x->rq.arena), x->rq.arena);
    return rc;
}

/* The slices of one of n_prefixes prefixes. */
static int vector_slices(const restrictions *r, exec *x, const bytes *prefix, unsigned n_prefixes,
                         slices *ret)
{
    const table *t = r->table;
    unsigned n = r->prefix_columns;
    clustering_slice *whole = arena_new(x->rq.arena, clustering_slice);
    *ret = (slices){1, whole};
    if (n == t->n_clustering) {
        whole->start = encode_clustering(t, prefix, n, 0, x->rq.arena);
        whole->end = bytes_of(whole->start.p, whole->start.n + 1);
        return 0;
    }
    whole->start = encode_clustering(t, prefix, n, CK_BEFORE, x->rq.arena);
    whole->end = encode_clustering(t, prefix, n, CK_AFTER, x->rq.arena);
    hole_list holes = {.n_prefixes = n_prefixes};
    for (unsigned i = 0; i < r->n_bounds; i++) {
        const restriction *b = r->bounds[i];
        clustering_vector v = {arena_array(x->rq.arena, bytes, n + b->n_columns), n, 0};
        memcpy(v.values, prefix, n * sizeof *v.values);
        int rc = operator_is_exclusion(b->op) ? add_holes(r, b, x, v.values, &holes)
                                              : apply_bound(t, b, x, &v, ret);
        if (rc == 0)
            rc = pace_check(&x->pace, &x->rq, n * sizeof *v.values);
        if (rc < 0)
            return rc;
    }
    if (holes.all.n)
        *ret = slices_intersect(*ret, slice_without(*whole, holes.all, x->rq.arena), x->rq.arena);
    return 0;
}

int restrictions_slices(const restrictions *r, exec *x, bool *ret_all, unsigned *ret_n,
                        const clustering_slice **ret)
{
    *ret_all = !r->n_prefix && !r->n_bounds;
    *ret_n = 0;
    if (*ret_all)
        return 0;
    unsigned n;
    const bytes *vectors;
    int rc = prefix_vectors(r, x, &n, &vectors);
    if (rc < 0)
        return rc;
    slices all = {0, NULL};
    for (unsigned i = 0, cap = 0; i < n; i++) {
        slices some;
        rc = vector_slices(r, x, vectors + (size_t)i * r->prefix_columns, n, &some);
        if (rc == 0 && n > 1)
            rc = request_checkpoint(&x->rq);
        if (rc < 0)
            return rc;
        if (some.n)
            slices_append(&all, &cap, some, n, x->rq.arena);
    }
    if (n > 1)
        slices_normalize(&all);
    *ret_n = all.n;
    *ret = all.p;
    return 0;
}
