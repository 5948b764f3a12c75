/* Random SELECT statements, and what the model says that they give. */
#include <stdio.h>

#include "tests/sim/replication/reconciliation.h"

enum { PAGES_MAX = 4 * SHAPE_KEYS * SHAPE_ROWS, NO_LIMIT = 1000, CONDITIONS_MAX = 2 };

typedef enum select_kind { ROWS, DISTINCT, TOTAL, BY_PARTITION, BY_FIRST } select_kind;

/* Those up to ON_K also hold for a partition without rows. */
typedef enum subject {
    ON_S,
    ON_K,
    ON_D,
    ON_V,
    ON_V_FROM,
    ON_W,
    ON_MAP_KEY,
    ON_MAP_VALUE,
    ON_MAP_ENTRY
} subject;

typedef struct condition {
    subject on;
    int value;
} condition;

typedef struct shape {
    reconciliation *w;
    select_kind kind;
    buf text;
    bool has_where;
    int keys[SHAPE_KEYS], n_keys; /* in the order of the answer */
    bool keyed, single;           /* the partition key is restricted; to one partition */
    unsigned rows;                /* a bit for each row that the clustering restrictions admit */
    bool sliced, reversed;
    condition conditions[CONDITIONS_MAX];
    int n_conditions;
    int limit, partition_limit;
} shape;

/* ---- drawing ---- */

__attribute__((format(printf, 2, 3))) static void restrict_by(shape *q, const char *format, ...)
{
    char text[100];
    va_list ap;
    va_start(ap, format);
    vsnprintf(text, sizeof text, format, ap);
    va_end(ap);
    buf_printf(&q->text, " %s %s", q->has_where ? "AND" : "WHERE", text);
    q->has_where = true;
}

static void draw_keys(shape *q)
{
    reconciliation *w = q->w;
    int kind = reconciliation_draw(w, 6), from = 0, to = SHAPE_KEYS,
        p = reconciliation_draw(w, SHAPE_KEYS);
    q->keyed = kind <= 2;
    q->single = kind <= 1;
    if (q->single) {
        restrict_by(q, "p = %d AND k = %d", p, p % 2);
        q->keys[q->n_keys++] = p;
        return;
    }
    if (q->keyed) {
        restrict_by(q, "p IN (%d, %d, 3) AND k IN (0, 1)", p % 2, p % 2 + 1);
        memcpy(q->keys, (int[]){p % 2, p % 2 + 1, 3}, 3 * sizeof(int));
        q->n_keys = 3;
        return;
    }
    if (kind == 3) {
        from = 1 + reconciliation_draw(w, 2);
        to = from + 1 + reconciliation_draw(w, 2);
        int low = w->by_token[from - 1], high = w->by_token[to - 1];
        restrict_by(q, "token(p, k) > token(%d, %d) AND token(p, k) <= token(%d, %d)", low, low % 2,
                    high, high % 2);
    }
    for (int i = from; i < to; i++)
        q->keys[q->n_keys++] = w->by_token[i];
}

static unsigned rows_between(int from_c, int to_c)
{
    return (1u << to_c * SHAPE_SECONDS) - (1u << from_c * SHAPE_SECONDS);
}

static void draw_slices(shape *q)
{
    int kind = q->kind == DISTINCT ? -1 : reconciliation_draw(q->w, 9),
        c = reconciliation_draw(q->w, 2);
    q->sliced = kind >= 0 && kind <= 2;
    q->rows = rows_between(0, SHAPE_FIRSTS);
    if (kind == 0) {
        restrict_by(q, "c > %d", c);
        q->rows = rows_between(c + 1, SHAPE_FIRSTS);
    } else if (kind == 1) {
        restrict_by(q, "c >= %d AND c < %d", c, c + 2);
        q->rows = rows_between(c, c + 2);
    } else if (kind == 2) {
        restrict_by(q, "c IN (%d, %d)", c, c + 2);
        q->rows = rows_between(c, c + 1) | rows_between(c + 2, c + 3);
    }
}

static bool may_restrict(const shape *q, subject on)
{
    bool of_table = on == ON_S || on >= ON_MAP_KEY;
    if ((of_table && q->w->source != SOURCE_TABLE) || (on == ON_K && (q->keyed || q->has_where)))
        return false;
    if (q->n_conditions && (q->conditions[0].on == on || q->conditions[0].on == ON_V ||
                            (q->conditions[0].on == ON_V_FROM && on == ON_V)))
        return false;
    return q->kind != DISTINCT || on == ON_S;
}

static void draw_condition(shape *q)
{
    static const subject subjects[] = {ON_S, ON_S,       ON_S,         ON_K,
                                       ON_D, ON_V,       ON_V,         ON_V_FROM,
                                       ON_W, ON_MAP_KEY, ON_MAP_VALUE, ON_MAP_ENTRY};
    static const char *const texts[] = {
        "s =", "k =", "d =", "v =", "v >=", "w =", "m CONTAINS KEY", "m CONTAINS", "m[0] ="};
    condition c = {subjects[reconciliation_draw(q->w, ARRAY_LEN(subjects))], 0};
    c.value = reconciliation_draw(q->w, SHAPE_VALUES);
    if (!may_restrict(q, c.on))
        return;
    restrict_by(q, "%s %d", texts[c.on], c.value);
    q->conditions[q->n_conditions++] = c;
}

static int draw_limit(shape *q, const char *clause, int most)
{
    if (reconciliation_draw(q->w, 2))
        return NO_LIMIT;
    int limit = 1 + reconciliation_draw(q->w, most);
    buf_printf(&q->text, " %s %d", clause, limit);
    return limit;
}

static void draw_shape(shape *q)
{
    static const select_kind kinds[] = {ROWS,     ROWS,  ROWS,         ROWS,    DISTINCT,
                                        DISTINCT, TOTAL, BY_PARTITION, BY_FIRST};
    reconciliation *w = q->w;
    const char *s = w->source == SOURCE_TABLE ? ", s" : "";
    q->kind = kinds[reconciliation_draw(w, ARRAY_LEN(kinds))];
    if (q->kind == ROWS)
        buf_printf(&q->text, "SELECT p, c, d, v, w%s FROM sim.t", s);
    else if (q->kind == DISTINCT)
        buf_printf(&q->text, "SELECT DISTINCT p, k%s FROM sim.t", s);
    else
        buf_printf(&q->text, "SELECT p, c, count(*), sum(v) FROM sim.t");
    draw_keys(q);
    draw_slices(q);
    for (int n = reconciliation_draw(w, CONDITIONS_MAX + 1); n > 0; n--)
        draw_condition(q);
    if (q->kind >= BY_PARTITION)
        buf_str(&q->text, q->kind == BY_FIRST ? " GROUP BY p, k, c" : " GROUP BY p, k");
    q->reversed = q->single && q->kind != DISTINCT && reconciliation_draw(w, 3) == 0;
    if (q->reversed)
        buf_str(&q->text, " ORDER BY c DESC, d DESC");
    bool per_partition = q->kind == ROWS || q->kind == BY_FIRST;
    q->partition_limit = per_partition ? draw_limit(q, "PER PARTITION LIMIT", 2) : NO_LIMIT;
    q->limit = draw_limit(q, "LIMIT", 4);
    buf_str(&q->text, " ALLOW FILTERING");
}

/* ---- the model's answer ---- */

/* A row of the table; without `row`, a partition that has only its static column. */
typedef struct found {
    int p, c, d, s;
    const shape_row *row;
} found;

static bool holds(const condition *c, const found *f)
{
    if (c->on <= ON_K)
        return c->value == (c->on == ON_S ? f->s : f->p % 2);
    if (!f->row)
        return false;
    switch (c->on) {
    case ON_D:
        return f->d == c->value;
    case ON_V:
        return f->row->v == c->value;
    case ON_V_FROM:
        return f->row->v >= c->value;
    case ON_W:
        return f->row->w == c->value;
    case ON_MAP_KEY:
        return f->row->m[c->value] != SHAPE_NULL;
    case ON_MAP_VALUE:
        return f->row->m[0] == c->value || f->row->m[1] == c->value;
    default:
        return f->row->m[0] == c->value;
    }
}

static bool all_hold(const shape *q, const found *f)
{
    bool all = true;
    for (int i = 0; i < q->n_conditions; i++)
        all &= holds(&q->conditions[i], f);
    return all;
}

static int find_in(const shape *q, int p, found *out)
{
    const shape_partition *part = &q->w->model[p];
    bool any = false;
    int n = 0;
    for (int i = 0; i < SHAPE_ROWS; i++) {
        int at = q->reversed ? SHAPE_ROWS - 1 - i : i;
        if (!shape_row_is_live(&part->rows[at]) || !(q->rows & 1u << at))
            continue;
        any = true;
        out[n] = (found){p, at / SHAPE_SECONDS, at % SHAPE_SECONDS, part->s, &part->rows[at]};
        n += all_hold(q, &out[n]);
    }
    if (any || q->sliced || part->s == SHAPE_NULL)
        return n;
    out[0] = (found){p, SHAPE_NULL, SHAPE_NULL, part->s, NULL};
    return all_hold(q, out);
}

static bool same_result_row(const shape *q, const found *a, const found *b)
{
    return q->kind == TOTAL ||
           (q->kind != ROWS && a->p == b->p && (q->kind != BY_FIRST || a->c == b->c));
}

/* The result row that n rows make. */
static void put_expected(const shape *q, const found *f, int n, buf *out)
{
    int sum = 0;
    for (int i = 0; i < n; i++)
        sum += f[i].row && f[i].row->v != SHAPE_NULL ? f[i].row->v : 0;
    if (q->kind == ROWS)
        buf_printf(out, " %d,%d,%d,%d,%d", f->p, f->c, f->d, f->row ? f->row->v : SHAPE_NULL,
                   f->row ? f->row->w : SHAPE_NULL);
    else if (q->kind == DISTINCT)
        buf_printf(out, " %d,%d", f->p, f->p % 2);
    else
        buf_printf(out, " %d,%d,%d,%d", f->p, f->c, n, sum);
    if (q->kind <= DISTINCT && q->w->source == SOURCE_TABLE)
        buf_printf(out, ",%d", f->s);
}

static void expect(const shape *q, buf *out)
{
    found all[SHAPE_KEYS * SHAPE_ROWS];
    int n = 0, left = q->limit, taken[SHAPE_KEYS] = {0};
    for (int i = 0; i < q->n_keys; i++)
        n += find_in(q, q->keys[i], all + n);
    if (!n && q->kind == TOTAL)
        put_expected(q, &(found){SHAPE_NULL, SHAPE_NULL}, 0, out);
    for (int i = 0, end = 0; i < n && left; i = end) {
        for (end = i + 1; end < n && same_result_row(q, &all[i], &all[end]);)
            end++;
        if (taken[all[i].p]++ >= q->partition_limit)
            continue;
        put_expected(q, &all[i], end - i, out);
        left--;
    }
}

/* ---- the ring's answer ---- */

static void put_page(const native_rows *rows, buf *out)
{
    for (size_t i = 0; i < rows->n_rows * rows->n_columns; i++)
        buf_printf(out, "%c%d", i % rows->n_columns ? ',' : ' ',
                   reconciliation_number(rows->values[i]));
}

static int co_fn read_pages(const shape *q, int page_size, buf *out)
{
    native_params p = client_params(q->w->cl);
    native_response answer;
    buf state = {0};
    int r, pages = 0;
    p.page_size = page_size;
    while ((r = reconciliation_ask(q->w, (const char *)q->text.p, &p, &answer)) == 0) {
        put_page(&answer.rows, out);
        if (page_size > 0 && answer.rows.n_rows > (size_t)page_size)
            buf_str(out, " (too large a page)");
        if (!answer.rows.paging_state.p || ++pages > PAGES_MAX)
            break;
        state.n = 0;
        buf_bytes(&state, answer.rows.paging_state);
        p.paging_state = buf_view(&state);
    }
    if (r < 0 || pages > PAGES_MAX)
        buf_printf(out, " (%s)", r < 0 ? answer.error.text : "pages without end");
    buf_done(&state);
    return r;
}

void co_fn reconciliation_check_cql(reconciliation *w)
{
    static const int page_sizes[] = {-1, 1, 1, 2, 3};
    shape q = {.w = w};
    buf expected = {0}, got = {0};
    int page_size = page_sizes[reconciliation_draw(w, ARRAY_LEN(page_sizes))];
    draw_shape(&q);
    buf_u8(&q.text, 0);
    int r = read_pages(&q, page_size, &got);
    /* A query by an index may have neither ORDER BY nor IN on the primary key. */
    bool may_refuse = q.n_conditions && (q.reversed || strstr((char *)q.text.p, " IN "));
    q.text.n--;
    buf_printf(&q.text, " at %s, pages of %d", w->cl == CL_ALL ? "ALL" : "QUORUM", page_size);
    if (r == ERR_INVALID && may_refuse)
        got.n = 0;
    else
        expect(&q, &expected);
    reconciliation_compare(w, &q.text, &expected, &got);
}
