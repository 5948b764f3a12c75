#include "cql/terms/user_functions.h"

#include "cql/java/kept_state.h"
#include "model/type/type_internal.h"

/* Scripts of an aggregate, compiled with the statement. */
struct user_aggregate {
    const aggregate_def *def;
    const function_def *state, *final; /* final: NULL: none */
    const script *state_script, *final_script;
    const term *initial;
    bool keeps_state;
};

/* ---- which one is meant ---- */

static const keyspace *keyspace_of(compiler *c, const ast_term *t)
{
    bytes ks = t->function->keyspace;
    const char *name = ks.p       ? arena_str(c->rq.arena, ks)
                       : c->table ? c->table->keyspace
                                  : c->keyspace;
    return *name ? schema_keyspace(c->schema, name) : NULL;
}

static bool has_name(const signature *s, const ast_term *t)
{
    return bytes_eq_str(t->function->name, s->name);
}

static bool names_user_function(compiler *c, const ast_term *t)
{
    const keyspace *ks = keyspace_of(c, t);
    for (unsigned i = 0; ks && i < ks->n_functions; i++)
        if (has_name(&ks->functions[i]->as, t))
            return true;
    for (unsigned i = 0; ks && i < ks->n_aggregates; i++)
        if (has_name(&ks->aggregates[i]->as, t))
            return true;
    return false;
}

const ast_term *co_fn user_call_named(compiler *c, const ast_term *t)
{
    if (!term_is_user_call(c, t) || t->function->keyspace.p)
        return t;
    ast_term *copy = arena_new(c->rq.arena, ast_term);
    ast_name *name = arena_new(c->rq.arena, ast_name);
    *name = *t->function;
    name->keyspace = bytes_str(keyspace_of(c, t)->name);
    *copy = *t;
    copy->function = name;
    return copy;
}

/* An argument fits whether it is frozen or not. deep: its fields may be frozen too, as are the
 * collections in a frozen user type. */
static fit co_fn argument_fits(compiler *c, const ast_term *t, const type *want, bool deep)
{
    fit fit = term_fits(c, t, want);
    if (fit != FIT_NO || (!type_is_collection(want) && want->kind != TYPE_UDT))
        return fit;
    type other = deep ? *type_freeze(c->rq.arena, want) : *want;
    other.frozen = !want->frozen;
    return term_fits(c, t, &other);
}

static fit co_fn arguments_fit(compiler *c, const ast_term *t, const signature *s, bool deep)
{
    fit all = s->n_args == t->items.n ? FIT_EXACT : FIT_NO;
    for (unsigned i = 0; i < s->n_args && all != FIT_NO; i++) {
        fit one = argument_fits(c, t->items.at[i], s->args[i], deep);
        all = one < all ? one : all;
    }
    return all;
}

/* One of the two; neither: no function takes such arguments, or several do. */
typedef struct meant {
    const function_def *function;
    const aggregate_def *aggregate;
    unsigned n;
} meant;

static void co_fn consider(compiler *c, const ast_term *t, bool deep, meant *m, const meant *one)
{
    const signature *s = one->function ? &one->function->as : &one->aggregate->as;
    fit fit = has_name(s, t) ? arguments_fit(c, t, s, deep) : FIT_NO;
    if (fit == FIT_NO || m->n == UINT32_MAX)
        return;
    unsigned n = m->n + 1;
    *m = *one;
    m->n = fit == FIT_EXACT ? UINT32_MAX : n;
}

static meant co_fn choose(compiler *c, const ast_term *t, bool deep)
{
    meant m = {0};
    const keyspace *ks = keyspace_of(c, t);
    for (unsigned i = 0; ks && i < ks->n_functions; i++)
        consider(c, t, deep, &m, &(meant){.function = ks->functions[i]});
    for (unsigned i = 0; ks && i < ks->n_aggregates; i++)
        consider(c, t, deep, &m, &(meant){.aggregate = ks->aggregates[i]});
    return m.n == 1 || m.n == UINT32_MAX ? m : (meant){.n = m.n};
}

/* A call in its context. */
typedef struct resolved {
    uintptr_t key[3];
    meant meant;
} resolved;

/* Every overload asks for the types of the arguments, so nested calls would take exponential time
 * if the answers were not kept. */
static meant co_fn resolve(compiler *c, const ast_term *t)
{
    resolved fresh = {.key = {(uintptr_t)t, (uintptr_t)c->table, c->selecting}};
    resolved *known = map_get(&c->calls, bytes_of(fresh.key, sizeof fresh.key));
    if (known)
        return known->meant;
    fresh.meant = choose(c, t, false);
    if (!fresh.meant.n) /* an overload that takes the frozen type comes first */
        fresh.meant = choose(c, t, true);
    known = arena_new(c->rq.arena, resolved);
    *known = fresh;
    c->calls.arena = c->rq.arena;
    map_put(&c->calls, bytes_of(known->key, sizeof known->key), known);
    return known->meant;
}

bool co_fn term_is_user_call(compiler *c, const ast_term *t)
{
    if (t->kind != AST_FUNCTION || bytes_eq_str(t->function->keyspace, "system") ||
        !names_user_function(c, t))
        return false;
    if (!term_names_native(t))
        return true;
    return !function_is_classic(t->function->name) && resolve(c, t).n > 0;
}

const type *co_fn user_call_type(compiler *c, const ast_term *t)
{
    meant m = resolve(c, t);
    return m.function ? m.function->returns : m.aggregate ? m.aggregate->returns : NULL;
}

static const char *signatures(compiler *c, const ast_term *t)
{
    arena *a = c->rq.arena;
    const char *text = "";
    const keyspace *ks = keyspace_of(c, t);
    for (unsigned i = 0; i < ks->n_functions + ks->n_aggregates; i++) {
        bool aggregate = i >= ks->n_functions;
        const signature *s =
            aggregate ? &ks->aggregates[i - ks->n_functions]->as : &ks->functions[i]->as;
        const type *returns =
            aggregate ? ks->aggregates[i - ks->n_functions]->returns : ks->functions[i]->returns;
        if (!has_name(s, t) || strlen(text) >= sizeof c->rq.err->text)
            continue;
        const char *all = signature_text(s, a);
        text = arena_printf(a, "%s%s%s.%s : %s -> %s", text, *text ? ", " : "", ks->name, s->name,
                            all + strlen(s->name), type_cql_name(a, returns));
    }
    return text;
}

static int refuse(compiler *c, const ast_term *t, unsigned n)
{
    const char *name = arena_printf(c->rq.arena, "%s.%.*s", keyspace_of(c, t)->name,
                                    (int)t->function->name.n, t->function->name.p);
    return err_set(
        c->rq.err, ERR_INVALID,
        n ? "Ambiguous call to function %s (can be matched by following signatures: %s): "
            "use type casts to disambiguate"
          : "Invalid call to function %s, none of its type signatures match (known type "
            "signatures: %s)",
        name, signatures(c, t));
}

/* ---- from syntax ---- */

/* A body is compiled once for a statement, however often that calls it. */
static int co_fn compile_script(compiler *c, const function_def *f, const script **ret)
{
    bytes key = bytes_of(&f, sizeof f);
    *ret = map_get(&c->scripts, key);
    if (*ret)
        return 0;
    if (script_compile(f, c->rq.arena, ret, c->rq.err) < 0)
        return err_set(c->rq.err, ERR_INVALID,
                       "Function %s.%s cannot be called until CREATE OR REPLACE FUNCTION corrects "
                       "its body. %s",
                       f->keyspace, signature_text(&f->as, c->rq.arena),
                       arena_strdup(c->rq.arena, c->rq.err->text));
    c->scripts.arena = c->rq.arena;
    map_put(&c->scripts, arena_copy(c->rq.arena, key), (void *)*ret);
    return request_checkpoint(&c->rq);
}

static int co_fn compile_arguments(compiler *c, const ast_term *t, const signature *s, term *out)
{
    const term **items = term_items(c, out, s->n_args);
    int r = 0;
    for (unsigned i = 0; i < s->n_args && r == 0; i++) {
        const char *name =
            c->selecting ? "[selection]" : arena_printf(c->rq.arena, "arg%u(%s)", i, s->name);
        r = compile_term(c, t->items.at[i], s->args[i], name, &items[i]);
        if (r == 0)
            out->has_aggregate |= items[i]->has_aggregate;
    }
    return r;
}

/* Terms are parsed where they stand in statements. */
static int co_fn parse_term(compiler *c, const char *text, const ast_term **ret)
{
    const ast_statement *s;
    const char *around = arena_printf(c->rq.arena, "UPDATE t SET c = %s WHERE k = 0", text);
    int r = statement_parse(&c->rq, bytes_str(around), c->rq.arena, &s);
    if (r == 0)
        *ret = s->update->set.at[0].value;
    return r;
}

static int co_fn compile_aggregate(compiler *c, const ast_term *t, const aggregate_def *g,
                                   term *out)
{
    const keyspace *ks = keyspace_of(c, t);
    const type **args = arena_array(c->rq.arena, const type *, g->as.n_args + 1);
    struct user_aggregate *u = arena_new(c->rq.arena, struct user_aggregate);
    const ast_term *initial = NULL;
    args[0] = g->state;
    memcpy(args + 1, g->as.args, g->as.n_args * sizeof *args);
    u->def = g;
    u->state = keyspace_function(ks, &(signature){g->state_function, g->as.n_args + 1, args});
    u->final =
        g->final_function ? keyspace_function(ks, &(signature){g->final_function, 1, args}) : NULL;
    if (!u->state || (g->final_function && !u->final))
        return err_set(c->rq.err, ERR_INVALID, "A function of the aggregate %s.%s is missing",
                       ks->name, g->as.name);
    if (out->has_aggregate)
        return err_set(c->rq.err, ERR_INVALID,
                       "aggregate functions cannot be used as arguments of aggregate functions");
    int r = compile_script(c, u->state, &u->state_script);
    if (r == 0 && u->final)
        r = compile_script(c, u->final, &u->final_script);
    if (r == 0 && g->initial)
        r = parse_term(c, g->initial, &initial);
    if (r == 0 && initial)
        r = compile_term(c, initial, g->state, "initcond", &u->initial);
    u->keeps_state = r == 0 && kept_state_suits(u->state_script);
    out->kind = TERM_AGGREGATE;
    out->aggregate = AGG_USER;
    out->user_aggregate = u;
    out->slot = c->n_aggregates++;
    out->has_aggregate = true;
    return r;
}

/* Its user must be allowed to run it. */
static void note_use(compiler *c, const ast_term *t, const signature *s)
{
    c->functions = arena_grow(c->rq.arena, c->functions, c->n_functions, sizeof *c->functions);
    c->functions[c->n_functions++] = (function_use){keyspace_of(c, t)->name, s};
}

int co_fn compile_user_call(compiler *c, const ast_term *t, const type *to, const term **ret)
{
    meant m = resolve(c, t);
    if (!m.function && !m.aggregate)
        return refuse(c, t, m.n);
    if (m.aggregate && !c->selecting)
        return err_set(c->rq.err, ERR_INVALID,
                       "Aggregation function are not supported in the where clause");
    const type *returns = m.function ? m.function->returns : m.aggregate->returns;
    note_use(c, t, m.function ? &m.function->as : &m.aggregate->as);
    if (!c->selecting &&
        !type_is_value_compatible(to->frozen ? type_freeze(c->rq.arena, returns) : returns, to))
        return err_set(c->rq.err, ERR_INVALID,
                       "Type error: cannot assign result of function %.*s (type %s) to type %s",
                       (int)t->function->name.n, t->function->name.p,
                       type_cql_name(c->rq.arena, returns), type_cql_name(c->rq.arena, to));
    term *out = term_new(c, TERM_USER_CALL, returns, "[selection]");
    int r = compile_arguments(c, t, m.function ? &m.function->as : &m.aggregate->as, out);
    *ret = out;
    if (r < 0)
        return r;
    if (m.aggregate)
        return compile_aggregate(c, t, m.aggregate, out);
    out->user = m.function;
    return compile_script(c, m.function, &out->script);
}

/* ---- to values ---- */

static int co_fn eval_arguments(const term *t, exec *x, bytes *out, bool *ret_null)
{
    int r = 0;
    *ret_null = false;
    for (unsigned i = 0; i < t->n_items && r == 0; i++) {
        r = term_value(t->items[i], x, &out[i]);
        if (r == 0 && bytes_is_unset(out[i]))
            r = err_set(x->rq.err, ERR_INVALID, "Invalid unset value for %s", t->items[i]->name);
        *ret_null |= script_is_null(t->items[i]->type, out[i]);
    }
    return r;
}

int co_fn eval_user_call(const term *t, exec *x, bytes *ret)
{
    bytes *args = arena_array(x->rq.arena, bytes, t->n_items + 1);
    bool null;
    int r = eval_arguments(t, x, args, &null);
    *ret = BYTES_NULL;
    return r < 0 || (null && !t->user->called_on_null) ? r : script_run(t->script, x, args, ret);
}

static int co_fn state_of(const term *t, exec *x, const aggregate_state *st, bytes *ret)
{
    const term *initial = t->user_aggregate->initial;
    *ret = st->best;
    return st->count || !initial ? 0 : term_value(initial, x, ret);
}

static int co_fn feed(const term *t, exec *x, aggregate_state *st, arena *a)
{
    const struct user_aggregate *u = t->user_aggregate;
    bytes *args = arena_array(x->rq.arena, bytes, t->n_items + 2), next;
    bool null;
    int r = eval_arguments(t, x, args + 1, &null);
    if (r < 0 || (null && !u->state->called_on_null))
        return r;
    r = state_of(t, x, st, &args[0]);
    /* The initial condition is no result of the function: it may have elements that none has. */
    const bool keeps = u->keeps_state && st->count;
    if (keeps && !st->kept)
        st->kept = kept_state_new(u->state_script, a);
    if (r == 0)
        r = keeps ? kept_state_run(st->kept, x, args, &next)
                  : script_run(u->state_script, x, args, &next);
    if (r < 0)
        return r;
    st->count++;
    if (next.p && !bytes_is_unset(next))
        aggregate_keep(st, next, a);
    else
        st->best = next;
    return 0;
}

/* What a row needs besides the state does not outlive it: there may be many. */
int co_fn feed_user_aggregate(const term *t, exec *x, aggregate_state *st, arena *a)
{
    arena row, *outer = x->rq.arena;
    arena_init(&row, 960);
    x->rq.arena = &row;
    int r = feed(t, x, st, a);
    x->rq.arena = outer;
    arena_done(&row);
    return r;
}

int co_fn finish_user_aggregate(const term *t, exec *x, const aggregate_state *st, bytes *ret)
{
    const struct user_aggregate *u = t->user_aggregate;
    bytes state;
    int r = state_of(t, x, st, &state);
    if (r == 0 && bytes_is_unset(state))
        r = kept_state_value(st->kept, x, &state);
    *ret = state;
    if (r < 0 || !u->final)
        return r;
    *ret = BYTES_NULL;
    return script_is_null(u->def->state, state) && !u->final->called_on_null
               ? 0
               : script_run(u->final_script, x, &state, ret);
}
