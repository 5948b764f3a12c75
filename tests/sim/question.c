#include "tests/sim/question.h"

#include <stdio.h>

#include "base/must.h"

enum { SPAN = KV_ROWS + 1, VALUE_MAX = 24 * 1024, PAGES_MAX = 2 * KV_KEYS };

/* In the ring's order, and in that of their names, in which those of an IN come. */
static const char names[KV_PARTITIONS + 1] = "achlvx";
static const unsigned all_partitions = (1u << KV_PARTITIONS) - 1;

static int first_partition(const question *q)
{
    return __builtin_ctz(q->partitions);
}

static int last_partition(const question *q)
{
    return 31 - __builtin_clz(q->partitions);
}

/* ---- drawing ---- */

static bool chance(sim *s, unsigned percent)
{
    return sim_choose(s, 100) < percent;
}

static int below(sim *s, int n)
{
    return (int)sim_choose(s, (uint64_t)n);
}

static void some_rows(question *q, sim *s)
{
    q->from = below(s, KV_ROWS);
    q->to = q->from + 1 + below(s, KV_ROWS - q->from);
}

static void whole_partition(question *q)
{
    q->from = 0;
    q->to = KV_ROWS;
    q->with_static = true;
}

static void draw_write(question *q, sim *s)
{
    bool only_static = chance(s, 15);
    q->from = below(s, KV_ROWS);
    q->to = q->from + !only_static;
    q->with_static = only_static || chance(s, 15);
}

static void draw_delete(question *q, sim *s)
{
    unsigned dice = (unsigned)sim_choose(s, 10);
    q->from = below(s, KV_ROWS);
    q->to = q->from + 1;
    if (dice < 2)
        some_rows(q, s);
    else if (dice == 2)
        whole_partition(q);
    else if (dice == 3) {
        q->to = q->from;
        q->with_static = true;
    }
}

static unsigned neighbours(sim *s)
{
    int first = below(s, KV_PARTITIONS), n = 1 + below(s, KV_PARTITIONS - first);
    return ((1u << n) - 1) << first;
}

static void draw_read(question *q, sim *s)
{
    unsigned dice = (unsigned)sim_choose(s, 10);
    if (dice < 4) {
        q->from = below(s, KV_ROWS);
        q->to = q->from + 1;
        return;
    }
    if (dice < 6)
        some_rows(q, s);
    else
        whole_partition(q);
    q->along_ring = dice == 9;
    if (q->along_ring)
        q->partitions = chance(s, 50) ? all_partitions : neighbours(s);
    else if (chance(s, 20))
        q->partitions = 1 + (unsigned)below(s, (int)all_partitions);
    q->descending = !(q->partitions & (q->partitions - 1)) && !q->along_ring && chance(s, 30);
    q->limit = chance(s, 30) ? 1 + below(s, KV_ROWS) : 0;
    q->page_size = chance(s, 50) ? 1 + below(s, KV_ROWS) : 0;
}

void question_draw(question *q, sim *s)
{
    unsigned dice = (unsigned)sim_choose(s, 100);
    *q = (question){.partitions = 1u << below(s, KV_PARTITIONS)};
    q->kind = dice < 50 ? OP_WRITE_VALUE : dice < 58 ? OP_DELETE_VALUE : OP_READ_VALUE;
    if (q->kind == OP_WRITE_VALUE)
        draw_write(q, s);
    else if (q->kind == OP_DELETE_VALUE)
        draw_delete(q, s);
    else
        draw_read(q, s);
}

question question_scan(void)
{
    question q = {.kind = OP_READ_VALUE, .partitions = all_partitions, .along_ring = true};
    whole_partition(&q);
    return q;
}

/* ---- asking ---- */

static int put_partitions(const question *q, char *text, size_t room)
{
    char first = names[first_partition(q)], last = names[last_partition(q)];
    if (q->along_ring)
        return snprintf(text, room, " WHERE token(k) >= token('%c') AND token(k) <= token('%c')",
                        first, last);
    if (first == last)
        return snprintf(text, room, " WHERE k = '%c'", first);
    int n = snprintf(text, room, " WHERE k IN (");
    for (int i = 0; i < KV_PARTITIONS; i++)
        if (q->partitions & 1u << i)
            n += snprintf(text + n, room - (size_t)n, "'%c'%s", names[i],
                          names[i] == last ? ")" : ", ");
    return n;
}

static int put_where(const question *q, char *text, size_t room)
{
    if (q->along_ring && q->partitions == all_partitions)
        return 0;
    int n = put_partitions(q, text, room);
    if (q->to == q->from + 1)
        n += snprintf(text + n, room - (size_t)n, " AND c = %d", q->from);
    else if (!q->with_static)
        n += snprintf(text + n, room - (size_t)n, " AND c >= %d AND c < %d", q->from, q->to);
    return n;
}

static void put_write(const question *q, char *text, size_t room)
{
    char k = names[first_partition(q)];
    if (q->from == q->to)
        snprintf(text, room, "INSERT INTO sim.kv (k, s) VALUES ('%c', ?)", k);
    else if (q->with_static)
        snprintf(text, room, "INSERT INTO sim.kv (k, c, s, v) VALUES ('%c', %d, ?, ?)", k, q->from);
    else
        snprintf(text, room, "INSERT INTO sim.kv (k, c, v) VALUES ('%c', %d, ?)", k, q->from);
}

static void put_delete(const question *q, char *text, size_t room)
{
    bool only_static = q->from == q->to;
    int n = snprintf(text, room, "DELETE %sFROM sim.kv", only_static ? "s " : "");
    put_where(q, text + n, room - (size_t)n);
}

static void put_read(const question *q, char *text, size_t room)
{
    int n = snprintf(text, room, "SELECT k, c, s, v FROM sim.kv");
    n += put_where(q, text + n, room - (size_t)n);
    if (q->descending)
        n += snprintf(text + n, room - (size_t)n, " ORDER BY c DESC");
    if (q->limit)
        snprintf(text + n, room - (size_t)n, " LIMIT %d", q->limit);
}

static uint32_t static_key(const question *q, int partition)
{
    return q->first_key + (uint32_t)(partition * SPAN);
}

static operation operation_of(const question *q, uint32_t key, int64_t version, int64_t end_us)
{
    return (operation){.kind = q->kind,
                       .key = key,
                       .copies = q->copies,
                       .version = version,
                       .begin_us = q->begin_us,
                       .end_us = end_us};
}

/* Writes may have happened from now on, whatever is answered. */
static void begin(question *q, history *h)
{
    uint32_t partition = static_key(q, first_partition(q));
    q->first_op = h->ops.n;
    for (int row = q->with_static ? -1 : q->from; row < q->to; row = row < 0 ? q->from : row + 1) {
        operation o = operation_of(q, partition + (uint32_t)(row + 1), q->version, UNANSWERED);
        history_record(h, &o);
    }
    q->n_ops = h->ops.n - q->first_op;
}

/* The keys of a read in the order of its answer: a partition's static value, then its rows. */
static int place_of(const question *q, int partition, int row)
{
    return partition * SPAN + (q->descending ? KV_ROWS - row : 1 + row);
}

static bool is_asked_for(const question *q, int place)
{
    int at = place % SPAN, row = q->descending ? KV_ROWS - at : at - 1;
    bool partition = q->partitions >> place / SPAN & 1;
    return partition && (at ? row >= q->from && row < q->to : q->with_static);
}

static void begin_read(question *q)
{
    q->place = first_partition(q) * SPAN;
    q->end = (last_partition(q) + 1) * SPAN;
}

void question_text(const question *q, char ret[QUESTION_TEXT])
{
    if (q->kind == OP_READ_VALUE)
        put_read(q, ret, QUESTION_TEXT);
    else if (q->kind == OP_DELETE_VALUE)
        put_delete(q, ret, QUESTION_TEXT);
    else
        put_write(q, ret, QUESTION_TEXT);
}

static void put_value(const question *q, sim *s, statement *ret)
{
    buf *value = &ret->value;
    char number[24];
    size_t padding = sim_choose(s, sim_choose(s, 8) ? 200 : VALUE_MAX);
    int n = snprintf(number, sizeof number, "%lld:", (long long)q->version);
    value->n = 0;
    buf_put(value, number, (size_t)n);
    buf_reserve(value, padding);
    memset(value->p + value->n, 'x', padding);
    value->n += padding;
    ret->values[0] = ret->values[1] = buf_view(value);
    ret->params.values = ret->values;
    ret->params.n_values = q->with_static && q->from < q->to ? 2 : 1;
}

static void put_page(question *q, statement *ret)
{
    if (!q->pages)
        begin_read(q);
    if (q->page_size)
        ret->params.page_size = q->page_size;
    if (q->pages)
        ret->params.paging_state = bytes_of(q->state, q->n_state);
}

void question_put(question *q, sim *s, history *h, statement *ret)
{
    ret->params = (native_params){
        .cl = q->cl, .serial_cl = CL_SERIAL, .page_size = -1, .timestamp_us = NO_TIMESTAMP};
    q->begin_us = env_mono_us(sim_env(s));
    question_text(q, ret->text);
    if (q->kind == OP_READ_VALUE) {
        put_page(q, ret);
        return;
    }
    ret->params.timestamp_us = q->version;
    begin(q, h);
    if (q->kind == OP_WRITE_VALUE)
        put_value(q, s, ret);
}

/* ---- what a page says ---- */

typedef struct page {
    question *q;
    history *h;
    int64_t now_us;
    int partition;          /* of the last row; none yet: -1 */
    int64_t static_version; /* its */
} page;

static void saw(page *p, uint32_t key, int64_t version)
{
    operation o = operation_of(p->q, key, version, p->now_us);
    if (!version && p->q->place < p->q->open)
        o.begin_us = p->q->before_us;
    history_record(p->h, &o);
}

/* Nothing was there from the place that was reached up to `to`. A static value before rows is told
 * by them. */
static void saw_none(page *p, int to, int partition)
{
    question *q = p->q;
    for (; q->place < to; q->place++) {
        int of = q->place / SPAN, at = q->place % SPAN;
        if (!is_asked_for(q, q->place))
            continue;
        if (at)
            saw(p, static_key(q, of) + (uint32_t)(q->descending ? SPAN - at : at), 0);
        else if (of != partition)
            saw(p, static_key(q, of), 0);
    }
}

static int64_t number(bytes b)
{
    int64_t n = 0;
    for (size_t i = 0; i < b.n && b.p[i] >= '0' && b.p[i] <= '9'; i++)
        n = n * 10 + (b.p[i] - '0');
    return n;
}

static const char *take_static(page *p, int partition, bytes value)
{
    int64_t version = number(value);
    if (partition == p->partition)
        return version == p->static_version ? NULL : "one partition has two static values";
    saw(p, static_key(p->q, partition), version);
    p->partition = partition;
    p->static_version = version;
    return NULL;
}

/* k, c, s, v. NULL, or what is wrong. */
static const char *take_row(page *p, const bytes *values)
{
    question *q = p->q;
    const char *name = values[0].n == 1 ? strchr(names, values[0].p[0]) : NULL;
    bool alone = !values[1].p; /* a static value without rows */
    int row = alone ? 0 : (int)get_be32(values[1].p);
    if (!name || !*name || row < 0 || row >= KV_ROWS)
        return "a row that nobody wrote";
    int partition = (int)(name - names);
    int place = alone ? partition * SPAN : place_of(q, partition, row);
    if (place < q->place || !is_asked_for(q, place))
        return alone ? "an extra static row"
                     : "a row that was not asked for, or in the wrong place";
    if (alone ? !number(values[2]) : !number(values[3]))
        return "a row without a value";
    saw_none(p, place, partition);
    const char *wrong = take_static(p, partition, values[2]);
    q->place++;
    if (alone)
        saw_none(p, (partition + 1) * SPAN, partition);
    else
        saw(p, static_key(q, partition) + 1 + (uint32_t)row, number(values[3]));
    return wrong;
}

static question_next take_end(page *p, bytes state, const char **ret_wrong)
{
    question *q = p->q;
    q->n_state = state.n;
    if (!state.n) {
        if (!q->limit || q->rows < q->limit)
            saw_none(p, q->end, p->partition);
        return QUESTION_DONE;
    }
    *ret_wrong = state.n > PAGING_STATE_MAX ? "a paging state of that length"
                 : ++q->pages > PAGES_MAX   ? "pages without end"
                                            : NULL;
    if (*ret_wrong)
        return QUESTION_WRONG;
    memcpy(q->state, state.p, state.n);
    if (p->partition >= 0) {
        q->open = (p->partition + 1) * SPAN;
        q->before_us = q->begin_us;
    }
    return QUESTION_GOES_ON;
}

question_next question_take(question *q, history *h, const native_response *r, int64_t now_us,
                            const char **ret_wrong)
{
    page p = {.q = q, .h = h, .now_us = now_us, .partition = -1};
    for (size_t i = 0; i < q->n_ops; i++)
        history_end(h, q->first_op + i, now_us);
    if (q->kind != OP_READ_VALUE)
        return QUESTION_DONE;
    *ret_wrong = NULL;
    for (size_t i = 0; i < r->rows.n_rows && !*ret_wrong; i++)
        *ret_wrong = take_row(&p, r->rows.values + i * r->rows.n_columns);
    q->rows += (int)r->rows.n_rows;
    if (!*ret_wrong &&
        ((q->page_size && (int)r->rows.n_rows > q->page_size) || (q->limit && q->rows > q->limit)))
        *ret_wrong = "more rows than were asked for";
    return *ret_wrong ? QUESTION_WRONG : take_end(&p, r->rows.paging_state, ret_wrong);
}
