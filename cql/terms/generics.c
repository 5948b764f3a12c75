/* Generic functions: those whose signature follows from the types of their arguments. */
#include "cql/terms/json_text.h"
#include "cql/terms/numbers.h"
#include "cql/terms/similarity.h"
#include "cql/terms/term.h"

typedef enum parameter {
    P_NONE,
    P_ANY,
    P_SAME, /* the type of the first argument */
    P_STRING,
    P_INT,
    P_TEXT,
    P_ASCII,
    P_AMOUNT, /* an integer, or its digits */
    P_MAP,
    P_COLLECTION,
    P_SEQUENCE,
    P_NUMBERS,
    P_FLOATS,
} parameter;

/* As Cassandra's messages describe them. */
static const struct {
    const char *name, *requirement;
} parameters[] = {
    [P_ANY] = {"any"},
    [P_SAME] = {"any"},
    [P_STRING] = {"[text|varchar|ascii]", "an argument of type [text|varchar|ascii]"},
    [P_INT] = {"int", "an argument of type int"},
    [P_TEXT] = {"text", "an argument of type text"},
    [P_ASCII] = {"ascii", "an argument of type ascii"},
    [P_AMOUNT] = {"[int|tinyint|smallint|bigint|varint|ascii|text]",
                  "an argument of type [int|tinyint|smallint|bigint|varint|ascii|text]"},
    [P_MAP] = {"map", "a map argument"},
    [P_COLLECTION] = {"collection", "a collection argument"},
    [P_SEQUENCE] = {"numeric_set_or_list", "a set or list argument"},
    [P_NUMBERS] = {"numeric_set_or_list", "a numeric set/list argument"},
    [P_FLOATS] = {"vector<float, n>", "a float vector argument"},
};

/* The first four are derived from the type of the first argument. */
typedef enum result { R_SAME, R_ELEMENT, R_KEYS, R_VALUES, R_BLOB, R_FLOAT, R_INT, R_TEXT } result;

typedef struct generic {
    const char *name;
    function_run *run;
    result result;
    parameter parameters[FUNCTION_ARGS_MAX];
    bool takes_null;
    unsigned n_optional; /* the last parameters */
} generic;

static int co_fn run_to_json(const function *f, exec *x, const bytes *args, bytes *ret)
{
    json_text text;
    json_text_begin(&text, &x->rq);
    json_writer_put(&text.writer, f->types[0], args[0]);
    return json_text_end(&text, ret);
}

static int run_octet_length(const function *f, exec *x, const bytes *args, bytes *ret)
{
    (void)f;
    *ret = arena_be(x->rq.arena, args[0].n, 4);
    return 0;
}

static const generic generics[] = {
    {"to_json", run_to_json, R_TEXT, {P_ANY}, true},
    {"tojson", run_to_json, R_TEXT, {P_ANY}, true},
    {"octet_length", run_octet_length, R_INT, {P_ANY}},
    {"format_bytes", run_format_bytes, R_TEXT, {P_AMOUNT, P_ASCII, P_ASCII}, true, 2},
    {"format_time", run_format_time, R_TEXT, {P_AMOUNT, P_ASCII, P_ASCII}, true, 2},
    {"map_keys", run_map_keys, R_KEYS, {P_MAP}},
    {"map_values", run_map_values, R_VALUES, {P_MAP}},
    {"collection_count", run_collection_count, R_INT, {P_COLLECTION}},
    {"collection_min", run_collection_min, R_ELEMENT, {P_SEQUENCE}},
    {"collection_max", run_collection_max, R_ELEMENT, {P_SEQUENCE}},
    {"collection_sum", run_collection_sum, R_ELEMENT, {P_NUMBERS}},
    {"collection_avg", run_collection_avg, R_ELEMENT, {P_NUMBERS}},
    {"mask_null", run_mask_null, R_SAME, {P_ANY}, true},
    {"mask_default", run_mask_default, R_SAME, {P_ANY}, true},
    {"mask_replace", run_mask_replace, R_SAME, {P_ANY, P_SAME}, true},
    {"mask_inner", run_mask_inner, R_SAME, {P_STRING, P_INT, P_INT, P_TEXT}, true, 1},
    {"mask_outer", run_mask_outer, R_SAME, {P_STRING, P_INT, P_INT, P_TEXT}, true, 1},
    {"mask_hash", run_mask_hash, R_BLOB, {P_ANY, P_TEXT}, true, 1},
    {"similarity_cosine", run_similarity_cosine, R_FLOAT, {P_FLOATS, P_FLOATS}},
    {"similarity_dot_product", run_similarity_dot_product, R_FLOAT, {P_FLOATS, P_FLOATS}},
    {"similarity_euclidean", run_similarity_euclidean, R_FLOAT, {P_FLOATS, P_FLOATS}},
};

static const generic *find_generic(bytes name)
{
    for (size_t i = 0; i < ARRAY_LEN(generics); i++)
        if (bytes_eq_str(name, generics[i].name))
            return &generics[i];
    return NULL;
}

bool function_is_generic(bytes name)
{
    return find_generic(name) != NULL;
}

/* ---- from the types of the arguments to a signature ---- */

static unsigned count_parameters(const generic *g)
{
    unsigned n = 0;
    while (n < FUNCTION_ARGS_MAX && g->parameters[n] != P_NONE)
        n++;
    return n;
}

static const char *declaration(const generic *g, arena *a)
{
    const char *text = parameters[g->parameters[0]].name;
    for (unsigned i = 1, n = count_parameters(g); i < n; i++)
        text = arena_printf(a, i + g->n_optional >= n ? "%s, [%s]" : "%s, %s", text,
                            parameters[g->parameters[i]].name);
    return arena_printf(a, "system.%s(%s)", g->name, text);
}

static int begin_function(const request *rq, const generic *g, unsigned n_args, function *ret)
{
    unsigned n = count_parameters(g);
    *ret = (function){g->name, .n_args = n_args, .run = g->run, .takes_null = g->takes_null};
    if (n_args <= n && n_args + g->n_optional >= n)
        return 0;
    return err_set(rq->err, ERR_INVALID, "Invalid number of arguments for function %s",
                   declaration(g, rq->arena));
}

static bool accepts(parameter p, const type *t)
{
    bool sequence = t->kind == TYPE_LIST || t->kind == TYPE_SET;
    switch (p) {
    case P_STRING:
    case P_TEXT:
        return t->kind == TYPE_TEXT || t->kind == TYPE_ASCII;
    case P_INT:
        return t->kind == TYPE_INT;
    case P_ASCII:
        return t->kind == TYPE_ASCII;
    case P_AMOUNT:
        return accepts(P_TEXT, t) || t->kind == TYPE_TINYINT || t->kind == TYPE_SMALLINT ||
               type_is_value_compatible(t, type_native(TYPE_VARINT));
    case P_MAP:
        return t->kind == TYPE_MAP;
    case P_COLLECTION:
        return type_is_collection(t);
    case P_SEQUENCE:
        return sequence;
    case P_NUMBERS:
        return sequence && number_is(t->args[0]->kind);
    case P_FLOATS:
        return type_is_float_vector(t);
    default:
        return true;
    }
}

/* The type of an argument that has the type `own` by itself (NULL: none). */
static const type *argument_type(parameter p, const type *own, const type *first)
{
    switch (p) {
    case P_SAME:
        return first;
    case P_INT:
        return type_native(TYPE_INT);
    case P_TEXT:
        return type_native(TYPE_TEXT);
    case P_ASCII:
        return type_native(TYPE_ASCII);
    case P_AMOUNT:
        return own ? own : type_native(TYPE_INT);
    case P_STRING:
        return own ? own : type_native(TYPE_TEXT);
    default:
        return own;
    }
}

static const type *result_type(result r, const type *first, arena *a)
{
    static const type_kind kinds[] = {
        [R_BLOB] = TYPE_BLOB, [R_FLOAT] = TYPE_FLOAT, [R_INT] = TYPE_INT, [R_TEXT] = TYPE_TEXT};
    switch (r) {
    case R_SAME:
        return first;
    case R_ELEMENT:
        return first->args[0];
    case R_KEYS:
        return type_set(a, first->args[0], true);
    case R_VALUES:
        return type_list(a, first->args[1], true);
    default:
        return type_native(kinds[r]);
    }
}

static int refuse_type(const request *rq, const generic *g, unsigned i, const char *argument,
                       const type *t)
{
    return err_set(rq->err, ERR_INVALID,
                   "Function system.%s requires %s, but found argument %s of type %s", g->name,
                   parameters[g->parameters[i]].requirement, argument, type_cql_name(rq->arena, t));
}

int function_mask(const request *rq, bytes name, const type *column_type, unsigned n_args,
                  function *ret)
{
    const generic *g = find_generic(name);
    if (!g || strncmp(g->name, "mask_", strlen("mask_")) != 0)
        return err_set(rq->err, ERR_INVALID,
                       "Unable to find masking function %.*s: use mask_null, mask_default, "
                       "mask_replace, mask_inner, mask_outer or mask_hash",
                       (int)name.n, name.p);
    int r = begin_function(rq, g, n_args, ret);
    if (r < 0)
        return r;
    if (!accepts(g->parameters[0], column_type))
        return refuse_type(rq, g, 0, type_cql_name(rq->arena, column_type), column_type);
    for (unsigned i = 0; i < n_args; i++)
        ret->types[i] = argument_type(g->parameters[i], column_type, column_type);
    ret->returns = result_type(g->result, column_type, rq->arena);
    return 0;
}

/* ---- from syntax ---- */

static const type *co_fn infer_type(compiler *c, const ast_term *t);

/* Of every step-th item of a collection literal. Numbers take the widest type among them. */
static const type *co_fn infer_items(compiler *c, const ast_terms *items, uint32_t first,
                                     uint32_t step)
{
    const type *found = NULL;
    for (uint32_t i = first; i < items->n; i += step) {
        const type *one = infer_type(c, items->at[i]);
        if (found && one && number_is(found->kind) && number_is(one->kind))
            found = type_native(number_result(found->kind, one->kind));
        else if (!found)
            found = one && one->kind == TYPE_ASCII ? type_native(TYPE_TEXT) : one;
    }
    return found;
}

/* As term_type, but literals have a type too. */
static const type *co_fn infer_type(compiler *c, const ast_term *t)
{
    const type *own = term_type(c, t), *key, *value;
    if (own)
        return own;
    switch (t->kind) {
    case AST_LIST:
    case AST_SET:
        value = infer_items(c, &t->items, 0, 1);
        return value ? (t->kind == AST_LIST ? type_list : type_set)(c->rq.arena, value, true)
                     : NULL;
    case AST_MAP:
        key = infer_items(c, &t->items, 0, 2);
        value = infer_items(c, &t->items, 1, 2);
        return key && value ? type_map(c->rq.arena, key, value, true) : NULL;
    case AST_STRING:
        return type_native(term_fits(c, t, type_native(TYPE_ASCII)) == FIT_EXACT ? TYPE_ASCII
                                                                                 : TYPE_TEXT);
    default:
        return term_preferred_type(c, t);
    }
}

/* A list literal is a vector of its length. What has no type takes that of the other argument. */
static void infer_vectors(compiler *c, const ast_terms *args, const type **own)
{
    for (unsigned i = 0; i < 2; i++)
        if (args->at[i]->kind == AST_LIST && args->at[i]->items.n)
            own[i] = type_vector(c->rq.arena, type_native(TYPE_FLOAT), args->at[i]->items.n);
    for (unsigned i = 0; i < 2; i++)
        if (!own[i])
            own[i] = own[1 - i];
}

static const char *argument_text(compiler *c, const ast_term *arg)
{
    return c->rq.err ? (c->selecting ? ast_selected_text : ast_term_text)(arg, c->rq.arena) : "";
}

/* A column or a call has no type if it is wrong, and compiling it says why. */
static int co_fn refuse_untyped(compiler *c, const generic *g, const ast_term *arg)
{
    const term *unused;
    if (!c->rq.err)
        return ERR_INVALID;
    int r = arg->kind > AST_UDT ? compile_term(c, arg, type_native(TYPE_BLOB), "", &unused) : 0;
    return r < 0 ? r
                 : err_set(c->rq.err, ERR_INVALID,
                           "Cannot infer type of argument %s in call to function %s: use type "
                           "casts to disambiguate",
                           argument_text(c, arg), declaration(g, c->rq.arena));
}

/* Whether a collection or user type is frozen does not change its values. */
static bool co_fn fits_replacement(compiler *c, const ast_term *arg, const type *t)
{
    type other = *t;
    other.frozen = !t->frozen && (type_is_collection(t) || t->kind == TYPE_UDT);
    return term_fits(c, arg, t) || term_fits(c, arg, &other);
}

/* f->types[i] comes as the type that the argument has by itself. */
static int co_fn bind_argument(compiler *c, const generic *g, const ast_term *arg, unsigned i,
                               function *f)
{
    const type *own = f->types[i];
    parameter p = g->parameters[i];
    if (own && !accepts(p, own))
        return refuse_type(&c->rq, g, i, argument_text(c, arg), own);
    f->types[i] = argument_type(p, own, f->types[0]);
    if (!f->types[i] || (!own && arg->kind >= AST_COLUMN))
        return refuse_untyped(c, g, arg);
    if (p == P_FLOATS && f->types[i]->dimension != f->types[0]->dimension)
        return err_set(c->rq.err, ERR_INVALID,
                       "All arguments must have the same vector dimensions");
    if (p == P_SAME && !fits_replacement(c, arg, f->types[i]))
        return err_set(c->rq.err, ERR_INVALID,
                       "Type error: %s cannot be passed as argument %u of function system.%s of "
                       "type %s",
                       argument_text(c, arg), i, g->name, type_cql_name(c->rq.arena, f->types[i]));
    return 0;
}

static int co_fn bind_call(compiler *c, const ast_term *t, function *f)
{
    const generic *g = find_generic(t->function->name);
    int r = begin_function(&c->rq, g, t->items.n, f);
    if (r < 0)
        return r;
    for (unsigned i = 0; i < f->n_args; i++)
        f->types[i] = infer_type(c, t->items.at[i]);
    if (g->parameters[0] == P_FLOATS)
        infer_vectors(c, &t->items, f->types);
    for (unsigned i = 0; i < f->n_args && r == 0; i++)
        r = bind_argument(c, g, t->items.at[i], i, f);
    if (r == 0)
        f->returns = result_type(g->result, f->types[0], c->rq.arena);
    return r;
}

/* Binding asks for the type of an argument more than once, so nested calls would take exponential
 * time if the results were not kept. A failure is repeated only to get its message. */
int co_fn resolve_generic(compiler *c, const ast_term *t, const type *to, function *ret)
{
    uintptr_t key[] = {(uintptr_t)t, (uintptr_t)c->table, c->selecting};
    function *known = map_get(&c->generics, bytes_of(key, sizeof key));
    if (!known || (!known->returns && c->rq.err)) {
        known = arena_new(c->rq.arena, function);
        c->generics.arena = c->rq.arena;
        map_put(&c->generics, arena_copy(c->rq.arena, bytes_of(key, sizeof key)), known);
        int r = bind_call(c, t, known);
        if (r < 0)
            return r;
    }
    if (!known->returns)
        return ERR_INVALID;
    *ret = *known;
    if (to && to->kind == ret->returns->kind && to->frozen != ret->returns->frozen) {
        type *thawed = arena_new(c->rq.arena, type);
        *thawed = *ret->returns;
        thawed->frozen = to->frozen;
        ret->returns = thawed;
    }
    return 0;
}
