/* Which types a term can be given to, and which function a call means by its arguments.
 *
 * Except for generics.c, functions take and give native types only, so for each term it is enough
 * to know at once which of them it fits: two sets of bits, made from those of its parts.
 */
#include <ctype.h>

#include "base/unicode.h"
#include "cql/terms/numbers.h"
#include "cql/terms/term.h"
#include "cql/terms/types.h"
#include "cql/terms/user_functions.h"

#define T(x) (1u << (x))
#define ALL (T(TYPE_DURATION + 1) - 1)
#define REALS (T(TYPE_DECIMAL) | T(TYPE_DOUBLE) | T(TYPE_FLOAT))
#define INTEGERS                                                                                   \
    (T(TYPE_BIGINT) | T(TYPE_COUNTER) | T(TYPE_INT) | T(TYPE_SMALLINT) | T(TYPE_TINYINT) |         \
     T(TYPE_VARINT))
#define TIMES (T(TYPE_TIMESTAMP) | T(TYPE_DATE) | T(TYPE_TIME))
#define TEXTS (T(TYPE_ASCII) | T(TYPE_TEXT))

/* Native types that take a term: any way, or because it is of that type by itself. */
typedef struct kinds {
    uint32_t weak, exact;
} kinds;

/* ---- literals ---- */

/* What messages call them, which types take them, and which they have if nothing else is asked. */
static const struct {
    const char *name;
    uint32_t types;
    type_kind preferred;
} literals[] = {
    [AST_STRING] = {"STRING", TEXTS | TIMES | T(TYPE_INET), TYPE_TEXT},
    [AST_INTEGER] = {"INTEGER", INTEGERS | REALS | TIMES | T(TYPE_DURATION), TYPE_INT},
    [AST_FLOAT] = {"FLOAT", REALS, TYPE_DOUBLE},
    [AST_BOOLEAN] = {"BOOLEAN", T(TYPE_BOOLEAN), TYPE_BOOLEAN},
    [AST_UUID] = {"UUID", T(TYPE_UUID) | T(TYPE_TIMEUUID), TYPE_UUID},
    [AST_BLOB] = {"HEX", T(TYPE_BLOB), TYPE_BLOB},
    [AST_DURATION] = {"DURATION", T(TYPE_DURATION), TYPE_DURATION},
};

bool term_is_literal(const ast_term *t)
{
    return t->kind >= AST_STRING && t->kind <= AST_DURATION;
}

const char *term_literal_name(const ast_term *t)
{
    must(term_is_literal(t));
    return literals[t->kind].name;
}

bool term_literal_fits(const ast_term *t, const type *to)
{
    if (to->kind <= TYPE_DURATION)
        return literals[t->kind].types & T(to->kind);
    return !type_has_elements(to) || to->kind == TYPE_TUPLE; /* a type that is but bytes to us */
}

/* The narrowest type of an integer literal. */
static type_kind integer_kind(arena *a, bytes text)
{
    bytes v;
    if (type_from_text(a, type_native(TYPE_BIGINT), text, &v, NULL) < 0)
        return TYPE_VARINT;
    return get_signed(v) == (int32_t)get_signed(v) ? TYPE_INT : TYPE_BIGINT;
}

/* A double if it says all that the text does. */
static type_kind real_kind(arena *a, bytes text)
{
    bytes d, exact;
    if (type_from_text(a, type_native(TYPE_DECIMAL), text, &exact, NULL) < 0 ||
        type_from_text(a, type_native(TYPE_DOUBLE), text, &d, NULL) < 0)
        return TYPE_DOUBLE; /* NaN, Infinity */
    d = number_convert(TYPE_DOUBLE, d, TYPE_DECIMAL, a);
    return d.p && type_compare(type_native(TYPE_DECIMAL), d, exact) == 0 ? TYPE_DOUBLE
                                                                         : TYPE_DECIMAL;
}

static kinds kinds_of_literal(compiler *c, const ast_term *t)
{
    kinds k = {literals[t->kind].types, 0};
    if (t->kind == AST_STRING)
        k.exact = unicode_is_ascii(t->value) ? T(TYPE_ASCII) : T(TYPE_TEXT);
    else if (t->kind == AST_INTEGER)
        k.exact = T(integer_kind(c->rq.arena, t->value));
    else if (t->kind == AST_FLOAT)
        k.exact = T(real_kind(c->rq.arena, t->value));
    return k;
}

const type *term_preferred_type(compiler *c, const ast_term *t)
{
    if (!term_is_literal(t))
        return NULL;
    uint32_t exact = t->kind == AST_STRING ? 0 : kinds_of_literal(c, t).exact;
    return type_native(exact ? (type_kind)__builtin_ctz(exact) : literals[t->kind].preferred);
}

/* ---- calls ---- */

bool term_is_call(const ast_term *t)
{
    return t->kind == AST_FUNCTION || t->kind == AST_OPERATION || t->kind == AST_NEGATE ||
           t->kind == AST_CAST;
}

typedef struct call {
    const ast_term *t;
    type_kind cast_to;
    bool has_markers;
    kinds args[FUNCTION_ARGS_MAX];
} call;

static kinds co_fn kinds_of(compiler *c, const ast_term *t);

static int co_fn call_of(compiler *c, const ast_term *t, call *ret)
{
    const type *to;
    *ret = (call){.t = t};
    for (uint32_t i = 0; i < t->items.n && i < FUNCTION_ARGS_MAX; i++) {
        ret->args[i] = kinds_of(c, t->items.at[i]);
        ret->has_markers |= t->items.at[i]->kind == AST_MARKER;
    }
    if (t->kind != AST_CAST)
        return 0;
    int r = compile_type(c, t->type, &to);
    if (r == 0 && to->kind > TYPE_DURATION)
        r = err_set(c->rq.err, ERR_SYNTAX, "CAST supports only native target types, not %s",
                    type_cql_name(c->rq.arena, to));
    ret->cast_to = r == 0 ? to->kind : TYPE_BLOB;
    return r;
}

static bool candidate(const call *k, unsigned nth, function *ret)
{
    switch (k->t->kind) {
    case AST_OPERATION:
        return function_operator(k->t->op, nth, ret);
    case AST_NEGATE:
        return function_negation(nth, ret);
    case AST_CAST:
        return function_cast(k->cast_to, nth, ret);
    default:
        return function_named(k->t->function->name, nth, ret);
    }
}

static fit arguments_fit(const call *k, const function *f)
{
    fit all = f->n_args == k->t->items.n ? FIT_EXACT : FIT_NO;
    for (unsigned i = 0; i < f->n_args && all != FIT_NO; i++) {
        if (!(k->args[i].weak & T(f->args[i])))
            all = FIT_NO;
        else if (!(k->args[i].exact & T(f->args[i])))
            all = FIT_WEAK;
    }
    return all;
}

/* How many functions could be meant; if one, *ret is it. Of several operators that of the wanted
 * type itself is, unless a marker may be anything. */
static unsigned choose(const call *k, const type *to, function *ret)
{
    function f, same = {0};
    unsigned n = 0;
    for (unsigned i = 0; candidate(k, i, &f); i++) {
        if (to && !type_is_value_compatible(type_native(f.result), to))
            continue;
        fit fit = arguments_fit(k, &f);
        if (fit == FIT_EXACT) {
            *ret = f;
            return 1;
        }
        if (fit == FIT_WEAK && n++ == 0)
            *ret = f;
        if (fit == FIT_WEAK && to && k->t->kind == AST_OPERATION && f.args[0] == to->kind &&
            f.args[1] == to->kind)
            same = f;
    }
    if (n < 2 || !same.name || k->has_markers)
        return n;
    *ret = same;
    return 1;
}

/* ---- calls that mean nothing, or too much ---- */

static const char *signatures(compiler *c, const call *k, bool fitting)
{
    arena *a = c->rq.arena;
    const char *text = "";
    function f;
    for (unsigned i = 0; candidate(k, i, &f); i++) {
        if (fitting && arguments_fit(k, &f) == FIT_NO)
            continue;
        text = arena_printf(a, "%s%ssystem.%s : (", text, *text ? ", " : "", f.name);
        for (unsigned n = 0; n < f.n_args; n++)
            text = arena_printf(a, "%s%s%s", text, n ? ", " : "",
                                type_cql_name(a, type_native(f.args[n])));
        text = arena_printf(a, "%s) -> %s", text, type_cql_name(a, type_native(f.result)));
    }
    return text;
}

static const char *called_name(compiler *c, const call *k)
{
    if (k->t->kind == AST_CAST) {
        char *name = arena_strdup(c->rq.arena, type_cql_name(c->rq.arena, type_native(k->cast_to)));
        *name = (char)toupper(*name);
        return arena_printf(c->rq.arena, "system.castAs%s", name);
    }
    return arena_str(c->rq.arena, k->t->function->name);
}

static int refuse_operator(compiler *c, const ast_term *t, unsigned n)
{
    const char *(*text)(const ast_term *, arena *) =
        c->selecting ? ast_selected_text : ast_term_text;
    const char *l = text(t->items.at[0], c->rq.arena);
    const char *r = text(t->items.at[t->items.n - 1], c->rq.arena);
    if (t->kind == AST_NEGATE)
        return err_set(c->rq.err, ERR_INVALID,
                       n ? "Ambiguous negation: use type casts to disambiguate"
                         : "the '-' operation is not supported on %s",
                       l);
    if (n)
        return err_set(c->rq.err, ERR_INVALID,
                       "Ambiguous '%c' operation with args %s and %s: use type hint to "
                       "disambiguate, example '(int) ?'",
                       t->op, l, r);
    return err_set(c->rq.err, ERR_INVALID, "the '%c' operation is not supported between %s and %s",
                   t->op, l, r);
}

static int refuse_call(compiler *c, const call *k, unsigned n)
{
    if (k->t->kind == AST_OPERATION || k->t->kind == AST_NEGATE)
        return refuse_operator(c, k->t, n);
    function any;
    if (k->t->kind == AST_CAST && !candidate(k, 0, &any))
        return err_set(
            c->rq.err, ERR_INVALID, "%s cannot be cast to %s",
            (c->selecting ? ast_selected_text : ast_term_text)(k->t->items.at[0], c->rq.arena),
            type_cql_name(c->rq.arena, type_native(k->cast_to)));
    if (n)
        return err_set(c->rq.err, ERR_INVALID,
                       "Ambiguous call to function %s (can be matched by following signatures: "
                       "%s): use type casts to disambiguate",
                       called_name(c, k), signatures(c, k, true));
    return err_set(c->rq.err, ERR_INVALID,
                   "Invalid call to function %s, none of its type signatures match (known type "
                   "signatures: %s)",
                   called_name(c, k), signatures(c, k, false));
}

/* The only one of its name: what is wrong with the arguments can be told. */
static int check_arguments(compiler *c, const call *k, const function *f)
{
    if (f->n_args != k->t->items.n)
        return err_set(c->rq.err, ERR_INVALID,
                       "Invalid number of arguments in call to function system.%s: %u required but "
                       "%u provided",
                       f->name, f->n_args, k->t->items.n);
    for (unsigned i = 0; i < f->n_args; i++)
        if (!(k->args[i].weak & T(f->args[i])))
            return err_set(c->rq.err, ERR_INVALID,
                           "Type error: %s cannot be passed as argument %u of function system.%s "
                           "of type %s",
                           ast_term_text(k->t->items.at[i], c->rq.arena), i, f->name,
                           type_cql_name(c->rq.arena, type_native(f->args[i])));
    return 0;
}

bool term_is_from_json(const ast_term *t)
{
    return t->kind == AST_FUNCTION && (bytes_eq_str(t->function->name, "from_json") ||
                                       bytes_eq_str(t->function->name, "fromjson"));
}

bool term_is_special(const ast_term *t)
{
    if (t->kind != AST_FUNCTION)
        return false;
    bytes fn = t->function->name;
    return aggregate_find(fn) != AGG_NONE || bytes_eq_str(fn, "token") || term_is_from_json(t);
}

static bool is_generic(const ast_term *t)
{
    return t->kind == AST_FUNCTION && function_is_generic(t->function->name);
}

bool term_names_native(const ast_term *t)
{
    function f;
    bytes ks = t->function->keyspace;
    return (!ks.p || bytes_eq_str(ks, "system")) &&
           (function_named(t->function->name, 0, &f) || is_generic(t) || term_is_special(t));
}

/* All functions are those of the system keyspace. */
int resolve_name(compiler *c, const ast_term *t)
{
    bytes ks = t->function->keyspace, fn = t->function->name;
    if (term_names_native(t))
        return 0;
    return err_set(c->rq.err, ERR_INVALID,
                   c->selecting ? "Unknown function '%.*s%s%.*s'"
                                : "Unknown function %.*s%s%.*s called",
                   (int)ks.n, ks.p ? (const char *)ks.p : "", ks.p ? "." : "", (int)fn.n, fn.p);
}

static bool is_single(const call *k)
{
    function f;
    return k->t->kind == AST_FUNCTION && candidate(k, 0, &f) && !candidate(k, 1, &f);
}

/* In a SELECT clause what is wrong with an argument is told first. */
static int co_fn check_inner(compiler *c, const ast_term *t)
{
    const term *unused;
    int r = 0;
    for (uint32_t i = 0; i < t->items.n && r == 0 && c->selecting && c->rq.err; i++) {
        const ast_term *item = t->items.at[i];
        if (!term_is_literal(item) && item->kind != AST_NULL && item->kind != AST_MARKER)
            r = compile_selected(c, item, NULL, &unused);
    }
    return r;
}

int co_fn resolve_function(compiler *c, const ast_term *t, const type *to, const function **ret)
{
    call k;
    function *f = arena_new(c->rq.arena, function);
    *ret = f;
    if (is_generic(t))
        return resolve_generic(c, t, to, f);
    int r = call_of(c, t, &k), inner;
    if (r < 0)
        return r;
    if (is_single(&k)) {
        must(candidate(&k, 0, f));
        r = check_arguments(c, &k, f);
    } else {
        unsigned n = choose(&k, to, f);
        r = n == 1 ? 0 : refuse_call(c, &k, n);
    }
    if (r < 0)
        return (inner = check_inner(c, t)) < 0 ? inner : r;
    f->returns = type_native(f->result);
    for (unsigned i = 0; i < f->n_args; i++)
        f->types[i] = type_native(f->args[i]);
    return 0;
}

/* ---- types of terms ---- */

static kinds kinds_of_type(const type *t)
{
    kinds k = {0, t->kind <= TYPE_DURATION ? T(t->kind) : 0};
    for (unsigned i = 0; i <= TYPE_DURATION; i++)
        if (type_is_value_compatible(t, type_native((type_kind)i)))
            k.weak |= T(i);
    if (t->kind == TYPE_COUNTER) /* not its shards, but what a statement sees of them */
        k.weak |= T(TYPE_BLOB);
    return k;
}

/* Where a type is wanted, operands take what makes it. What is wrong with a call is told when its
 * turn comes: until then it fits. */
static kinds co_fn kinds_of_call(compiler *c, const ast_term *t)
{
    call k;
    function f;
    kinds out = {ALL, 0};
    err_info *err = c->rq.err;
    c->rq.err = NULL;
    int r = call_of(c, t, &k);
    c->rq.err = err;
    if (r < 0)
        return out;
    if (is_single(&k))
        return candidate(&k, 0, &f) ? kinds_of_type(type_native(f.result)) : out;
    for (unsigned i = 0; i <= TYPE_DURATION; i++)
        if (choose(&k, type_native((type_kind)i), &f) == 1 && f.result == i)
            out.exact |= T(i);
    return out;
}

static kinds co_fn kinds_of(compiler *c, const ast_term *t)
{
    const type *type;
    pace_yield(&c->pace, t->raw.n);
    if (term_is_literal(t))
        return kinds_of_literal(c, t);
    if (t->kind == AST_NULL)
        return (kinds){ALL & ~T(TYPE_COUNTER), 0};
    if (t->kind == AST_MARKER)
        return (kinds){ALL, 0};
    if (t->kind == AST_TUPLE && t->items.n == 1)
        return kinds_of(c, t->items.at[0]);
    if (!c->selecting && term_is_call(t) && !term_is_special(t) && !is_generic(t) &&
        !term_is_user_call(c, t))
        return kinds_of_call(c, t);
    type = term_type(c, t);
    if (type && c->selecting && type_is_multicell(type)) /* a selector sees it as one value */
        return (kinds){.weak = T(TYPE_BLOB)};
    if (type)
        return kinds_of_type(type);
    return term_is_call(t) ? (kinds){ALL, 0} : (kinds){0, 0};
}

const ast_term *term_as_map(compiler *c, const ast_term *t)
{
    ast_term *map = arena_new(c->rq.arena, ast_term);
    const ast_term **items = arena_array(c->rq.arena, const ast_term *, 2 * (size_t)t->items.n);
    *map = (ast_term){.kind = AST_MAP, .raw = t->raw, .items = {.at = items}};
    for (uint32_t i = 0; i < t->items.n; i++) {
        ast_term *key = arena_new(c->rq.arena, ast_term);
        *key = (ast_term){.kind = AST_COLUMN, .value = t->names[i].name, .raw = t->names[i].raw};
        items[map->items.n++] = key;
        items[map->items.n++] = t->items.at[i];
    }
    return map;
}

static fit co_fn items_fit(compiler *c, const ast_term *t, const type *to)
{
    fit all = t->items.n ? FIT_EXACT : FIT_WEAK;
    for (uint32_t i = 0; i < t->items.n && all != FIT_NO; i++) {
        fit one = term_fits(c, t->items.at[i], to->args[i % to->n_args]);
        all = one < all ? one : all;
    }
    return all;
}

static fit type_fits(const type *from, const type *to)
{
    if (type_equal(from, to))
        return FIT_EXACT;
    return type_is_value_compatible(from, to) ? FIT_WEAK : FIT_NO;
}

bool co_fn term_is_parenthesized(compiler *c, const ast_term *t, const type *to)
{
    if (t->items.n != 1 || !type_has_fields(to))
        return t->items.n == 1;
    const ast_term *item = t->items.at[0];
    if (to->kind == TYPE_TUPLE)
        return term_fits(c, item, to) == FIT_EXACT;
    return item->kind == AST_TUPLE ? !type_has_fields(to->args[0])
                                   : term_fits(c, item, to) != FIT_NO;
}

fit co_fn term_fits(compiler *c, const ast_term *t, const type *to)
{
    const type *by_itself;
    pace_yield(&c->pace, 0);
    if (to->kind <= TYPE_DURATION) {
        kinds k = kinds_of(c, t);
        return k.exact & T(to->kind) ? FIT_EXACT : k.weak & T(to->kind) ? FIT_WEAK : FIT_NO;
    }
    switch (t->kind) {
    case AST_NULL:
    case AST_MARKER:
        return FIT_WEAK;
    case AST_LIST:
        if (to->kind == TYPE_VECTOR)
            return t->items.n == to->dimension ? items_fit(c, t, to) : FIT_NO;
        return to->kind == TYPE_LIST ? items_fit(c, t, to) : FIT_NO;
    case AST_SET:
        return to->kind == TYPE_SET ? items_fit(c, t, to) : FIT_NO;
    case AST_MAP:
        if (to->kind == TYPE_MAP)
            return items_fit(c, t, to);
        return to->kind == TYPE_SET && !t->items.n ? FIT_WEAK : FIT_NO;
    case AST_TUPLE:
        if (to->kind == TYPE_TUPLE)
            return t->items.n <= to->n_args && items_fit(c, t, to) ? FIT_WEAK : FIT_NO;
        if (term_is_parenthesized(c, t, to))
            return term_fits(c, t->items.at[0], to);
        return to->kind == TYPE_UDT && t->items.n <= to->n_args && items_fit(c, t, to) ? FIT_WEAK
                                                                                       : FIT_NO;
    case AST_UDT:
        if (to->kind == TYPE_MAP && c->selecting)
            return items_fit(c, term_as_map(c, t), to);
        return to->kind == TYPE_UDT ? FIT_WEAK : FIT_NO;
    default:
        if (term_is_literal(t))
            return term_literal_fits(t, to) ? FIT_WEAK : FIT_NO;
        by_itself = term_type(c, t);
        return by_itself ? type_fits(by_itself, to) : term_is_special(t) ? FIT_WEAK : FIT_NO;
    }
}
