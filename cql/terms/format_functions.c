/* format_bytes and format_time: an amount as text, with its unit. */
#include <math.h>
#include <stdlib.h>

#include "base/real.h"
#include "cql/terms/decimals.h"
#include "cql/terms/functions.h"
#include "cql/terms/numbers.h"

typedef struct unit {
    const char *symbol;
    double size; /* in the first unit of its list */
} unit;

/* Each list ascends, and ends with an empty unit. */
static const unit byte_units[] = {{"B", 1}, {"KiB", 0x1p10}, {"MiB", 0x1p20}, {"GiB", 0x1p30}, {0}};
static const unit time_units[] = {{"ns", 1},   {"us", 1e3},   {"ms", 1e6},    {"s", 1e9},
                                  {"m", 60e9}, {"h", 3600e9}, {"d", 86400e9}, {0}};
enum { MILLISECONDS = 2 };

/* The arguments of a call. */
typedef struct conversion {
    double amount;
    const unit *from, *to; /* to NULL: the function chooses */
} conversion;

/* ---- arguments ---- */

static int read_amount(const type *t, bytes value, exec *x, double *ret)
{
    bytes number = value;
    if (t->kind == TYPE_TEXT || t->kind == TYPE_ASCII) {
        if (!value.n ||
            type_from_text(x->rq.arena, type_native(TYPE_BIGINT), value, &number, NULL) < 0)
            return err_set(x->rq.err, ERR_INVALID,
                           "unable to convert string '%.*s' to a value of type long", (int)value.n,
                           value.p);
    }
    int64_t amount = get_signed(number); /* of a varint the lowest 64 bits, as in Cassandra */
    if (amount < 0)
        return err_set(x->rq.err, ERR_INVALID, "value must be non-negative");
    *ret = (double)amount;
    return 0;
}

static int read_unit(const unit *all, bytes symbol, exec *x, const unit **ret)
{
    const char *known = "";
    for (const unit *u = all; u->symbol; u++)
        if (bytes_eq_str_nocase(symbol, u->symbol)) {
            *ret = u;
            return 0;
        }
    for (const unit *u = all; u->symbol; u++)
        known = arena_printf(x->rq.arena, "%s%s%s", known, *known ? ", " : "", u->symbol);
    return err_set(x->rq.err, ERR_INVALID, "Unsupported %s unit: %.*s. Supported units are: %s",
                   all == byte_units ? "data storage" : "time", (int)symbol.n, symbol.p, known);
}

/* (amount), (amount, to) or (amount, from, to). c->from comes as the default. */
static int read_arguments(const function *f, exec *x, const bytes *args, const unit *units,
                          conversion *c)
{
    for (unsigned i = 1; i < f->n_args; i++)
        if (!args[i].p)
            return err_set(x->rq.err, ERR_INVALID, "none of the arguments may be null");
    int r = read_amount(f->types[0], args[0], x, &c->amount);
    if (r == 0 && f->n_args == 3)
        r = read_unit(units, args[1], x, &c->from);
    return r == 0 && f->n_args > 1 ? read_unit(units, args[f->n_args - 1], x, &c->to) : r;
}

/* An empty number counts as null, but an empty text does not. */
static bool is_null_amount(const type *t, bytes value)
{
    return !value.p || (!value.n && t->kind != TYPE_TEXT && t->kind != TYPE_ASCII);
}

/* ---- results ---- */

/* The shortest digits that read back as the number, with at most two decimals. Halves go up. */
static const char *number_text(double d, arena *a)
{
    if (d >= 0x1p53) {
        bytes shortest = number_of_real(a, d, TYPE_DOUBLE);
        shortest = number_convert(TYPE_DOUBLE, shortest, TYPE_DECIMAL, a);
        return type_to_text(a, type_native(TYPE_VARINT), decimal_whole(a, shortest), false);
    }
    char *text = arena_printf(a, "%.1f", d);
    bool is_half = fmod(d, 0.25) == 0.125; /* printf would round it to the even digit */
    if (real_scan(text, false, NULL) != d)
        text = arena_printf(a, "%.2Lf", d + (is_half ? 0.001L : 0));
    size_t n = strlen(text);
    while (text[n - 1] == '0')
        n--;
    text[n - (text[n - 1] == '.')] = 0;
    return text;
}

static bytes amount_text(double amount, bytes symbol, arena *a)
{
    return bytes_str(arena_printf(a, "%s %.*s", number_text(amount, a), (int)symbol.n, symbol.p));
}

/* Without a unit, it takes the largest that the amount exceeds. Results end at 2^63. */
int run_format_bytes(const function *f, exec *x, const bytes *args, bytes *ret)
{
    conversion c = {.from = byte_units};
    *ret = BYTES_NULL;
    if (is_null_amount(f->types[0], args[0]))
        return 0;
    int r = read_arguments(f, x, args, byte_units, &c);
    if (r < 0)
        return r;
    if (!c.to)
        for (c.to = c.from; c.to[1].symbol && c.amount > c.to[1].size;)
            c.to++;
    double amount = fmin(c.amount * c.from->size / c.to->size, 0x1p63);
    *ret = amount_text(amount, bytes_str(c.to->symbol), x->rq.arena);
    return 0;
}

/* Without a unit, it takes the largest that the amount reaches. A given unit is shown as it was
 * spelled. The two formulas round differently, and each is Cassandra's. */
int run_format_time(const function *f, exec *x, const bytes *args, bytes *ret)
{
    conversion c = {.from = &time_units[MILLISECONDS]};
    *ret = BYTES_NULL;
    if (is_null_amount(f->types[0], args[0]))
        return 0;
    int r = read_arguments(f, x, args, time_units, &c);
    if (r < 0)
        return r;
    if (c.to) {
        double amount = c.amount * (c.from->size / c.to->size);
        *ret = amount_text(amount, args[f->n_args - 1], x->rq.arena);
        return 0;
    }
    for (c.to = c.from; c.to[1].symbol && c.amount >= c.to[1].size / c.from->size;)
        c.to++;
    double amount = c.amount / (c.to->size / c.from->size);
    *ret = amount_text(amount, bytes_str(c.to->symbol), x->rq.arena);
    return 0;
}
