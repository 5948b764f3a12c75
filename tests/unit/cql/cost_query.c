/* cost_query.c: see cost_query.h. */
#include "tests/unit/cql/cost_query.h"

static condition condition_of(condition_kind kind, const cost_table *t, choices *c)
{
    unsigned one = choose(c, 2), number = choose(c, COST_ROWS_MIN - 100);
    unsigned letter = choose(c, 3) * COST_NAMES_PER_LETTER;
    unsigned start = (3 + choose(c, 4)) * t->n_rows / 20, hundred = letter + number / 100 * 100;
    const condition all[CONDITION_KINDS] = {
        [FILTER] = {COST_PLAIN, one, one + 1},
        [COMMON_VALUE] = {COST_COLOR, one, one + 1},
        [OTHER_COMMON_VALUE] = {COST_SHAPE, one, one + 1},
        [WIDE_RANGE] = {COST_NUMBER, start, one ? UINT32_MAX : start + t->n_rows / 2},
        [SHORT_PREFIX] = {COST_NAME, letter, letter + COST_NAMES_PER_LETTER},
        [RARE_VALUE] = {COST_NUMBER, number, number + 1},
        [FORMERLY_COMMON_VALUE] = {COST_DONE, 0, 1},
        [NARROW_RANGE] = {COST_NUMBER, number, number + 30},
        [LONG_PREFIX] = {COST_NAME, hundred, hundred + 100}};
    return all[kind];
}

/* Half of the queries have a second condition, which many rows meet. */
static void add_second_condition(cost_query *q, const cost_table *t, choices *c)
{
    condition second = condition_of(FILTER + choose(c, RARE_VALUE - FILTER), t, c);
    bool is_wanted = choose(c, 2), goes_first = choose(c, 2);
    cost_column first = q->conditions[0].column;
    bool correlates = first <= COST_NAME && second.column <= COST_NAME; /* both hold `number` */
    if (!is_wanted || !q->conditions[0].to || second.column == first || correlates)
        return;
    q->conditions[1] = goes_first ? q->conditions[0] : second;
    q->conditions[0] = goes_first ? second : q->conditions[0];
}

cost_query cost_query_of(query_kind kind, const cost_table *t, choices c)
{
    cost_query q = {.conditions = {condition_of(kind.condition, t, &c)},
                    .in_partition = kind.in_partition,
                    .is_distinct = kind.extent == DISTINCT,
                    .is_late = kind.extent == LATE_PAGE,
                    .partition = choose(&c, t->n_rows / t->width),
                    .limit = kind.extent == LIMITED ? FEW : 0,
                    .page_rows = kind.extent == LATE_PAGE ? FEW : DRIVER_PAGE_ROWS};
    add_second_condition(&q, t, &c);
    if (kind.extent == ALL_PAGES)
        q.page_rows = 50 + choose(&c, 100);
    if (kind.extent == PER_PARTITION)
        q.partition_limit = 1 + choose(&c, 2);
    /* Only wide partitions make the whole answer smaller than the table. */
    if (kind.extent >= PER_PARTITION && t->of->layout != COST_WIDE_PARTITIONS)
        q.limit = 3 * FEW;
    return q;
}

/* ---- CQL ---- */

static void put_condition(buf *b, condition c, arena *a)
{
    const char *column = cost_column_names[c.column];
    if (c.column == COST_NAME)
        buf_printf(b, "name LIKE '%.*s%%'", c.to - c.from == 100 ? 4 : 1, cost_name(c.from, a));
    else if (c.to == c.from + 1)
        buf_printf(b, "%s = %u", column, c.from);
    else if (c.to == UINT32_MAX)
        buf_printf(b, "%s >= %u", column, c.from);
    else
        buf_printf(b, "%s >= %u AND %s < %u", column, c.from, column, c.to);
}

const char *cost_query_text(const cost_query *q, const cost_table *t, arena *a)
{
    buf b = {0};
    buf_printf(&b, "SELECT %s FROM ks.%s", q->is_distinct ? "DISTINCT p" : "id, payload", t->name);
    if (q->in_partition)
        buf_printf(&b, " WHERE p = %u", q->partition);
    for (unsigned i = 0; i < 2 && q->conditions[i].to; i++) {
        buf_str(&b, i || q->in_partition ? " AND " : " WHERE ");
        put_condition(&b, q->conditions[i], a);
    }
    if (q->partition_limit)
        buf_printf(&b, " PER PARTITION LIMIT %u", q->partition_limit);
    if (q->limit)
        buf_printf(&b, " LIMIT %u", q->limit);
    buf_str(&b, " ALLOW FILTERING");
    return buf_finish_str(&b, a);
}

/* ---- the model ---- */

static bool matches(const cost_query *q, const cost_table *t, unsigned i)
{
    bool is_match = t->rows[i].is_live && (!q->in_partition || i / t->width == q->partition);
    for (const condition *c = q->conditions; c < q->conditions + 2 && c->to; c++)
        is_match &= t->rows[i].values[c->column] >= c->from && t->rows[i].values[c->column] < c->to;
    return is_match;
}

unsigned cost_query_mark_answer(const cost_query *q, const cost_table *t, bool *marks)
{
    unsigned most = q->is_distinct ? 1 : q->partition_limit ? q->partition_limit : UINT32_MAX;
    unsigned n = 0, here = 0;
    for (unsigned i = 0; i < t->n_rows; i++) {
        here = i % t->width ? here : 0;
        if (here < most && matches(q, t, i)) {
            marks[q->is_distinct ? i / t->width : i] = true;
            here++;
            n++;
        }
    }
    return n;
}
