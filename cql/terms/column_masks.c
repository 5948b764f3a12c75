#include "cql/terms/column_masks.h"

#include "cql/java/script.h"
#include "cql/parse/passwords.h"

const table *masks_owner(const schema *s, const table *t)
{
    const table *base = t->view ? schema_table_by_id(s, &t->view->base_id) : NULL;
    return base ? base : t;
}

const char *masks_find(const schema *s, const table *t, bytes column_name)
{
    const table *owner = masks_owner(s, t);
    const column *c = owner->n_masked ? table_column_of_bytes(owner, column_name) : NULL;
    return c ? c->mask.call : NULL;
}

/* ---- the stored form ---- */

const char *mask_encode(const mask *m, arena *a)
{
    buf b = {0};
    buf_vbytes(&b, bytes_str(m->user ? signature_text(&m->as, a) : m->as.name));
    for (unsigned i = 1; i < m->as.n_args; i++)
        buf_nullable(&b, m->args[i]);
    const char *call = type_to_text(a, type_native(TYPE_BLOB), buf_view(&b), false);
    buf_done(&b);
    return call;
}

static void find_native(mask *m, const type *column_type, arena *a)
{
    function *f = arena_new(a, function);
    const request *rq = REQUEST(NULL, a, &(err_info){0});
    if (function_mask(rq, bytes_str(m->as.name), column_type, m->as.n_args, f) < 0)
        return;
    m->native = f;
    m->as.args = f->types;
}

static void find_user(mask *m, const keyspace *ks, const char *stored, arena *a)
{
    m->keyspace = ks->name;
    for (unsigned i = 0; i < ks->n_functions && !m->user; i++) {
        const function_def *f = ks->functions[i];
        if (f->as.n_args == m->as.n_args && !strcmp(signature_text(&f->as, a), stored))
            m->user = f, m->as = f->as;
    }
}

mask mask_decode(const keyspace *ks, const type *column_type, const char *call, arena *a)
{
    bytes stored = BYTES_EMPTY, *args = arena_new(a, bytes);
    type_from_text(a, type_native(TYPE_BLOB), bytes_str(call), &stored, NULL);
    reader r = reader_of(stored);
    const char *name = arena_str(a, rd_vbytes(&r));
    unsigned n = 1;
    for (; rd_left(&r) && !r.bad; n++) {
        args = arena_grow(a, args, n, sizeof *args);
        args[n] = rd_nullable(&r);
    }
    const type **unknown = arena_array(a, const type *, n);
    for (unsigned i = 0; i < n; i++)
        unknown[i] = type_native(TYPE_BLOB);
    mask m = {"system", {arena_str(a, bytes_of(name, strcspn(name, "("))), n, unknown}, args};
    if (strchr(name, '('))
        find_user(&m, ks, name, a);
    else
        find_native(&m, column_type, a);
    for (unsigned i = 1; i < n; i++)
        if (r.bad || (args[i].p && type_validate(m.as.args[i], args[i], NULL) < 0))
            m.native = NULL, m.user = NULL;
    return m;
}

const char *mask_text(const mask *m, arena *a)
{
    buf b = {0};
    buf_printf(&b, "%s.%s(", ast_ident_text(bytes_str(m->keyspace), a),
               ast_ident_text(bytes_str(m->as.name), a));
    for (unsigned i = 1; i < m->as.n_args; i++)
        buf_printf(&b, "%s%s", i > 1 ? ", " : "", type_to_text(a, m->as.args[i], m->args[i], true));
    buf_str(&b, ")");
    return buf_finish_str(&b, a);
}

bool masks_use_function(const table *t, const signature *f, arena *a)
{
    for (const column *c = t->columns; t->n_masked && c < t->columns + t->n_columns; c++) {
        const mask m = c->mask.call ? mask_decode(t->in, c->type, c->mask.call, a) : (mask){0};
        if (m.user && signature_equal(&m.as, f))
            return true;
    }
    return false;
}

bool mask_may_uncover(const table *t, const column *c, arena *a)
{
    const mask m = mask_decode(t->in, c->type, c->mask.call, a);
    return !m.native || strcmp(m.as.name, "mask_outer") == 0;
}

/* ---- evaluation ---- */

/* Compiles a function once, however many columns it masks. `first` maps it to its first mask. */
static void compile_user_mask(mask *m, map *first, arena *a)
{
    bytes key = bytes_of(&m->user, sizeof m->user);
    const mask *earlier = map_get(first, key);
    if (earlier) {
        m->script = earlier->script;
        return;
    }
    if (script_compile(m->user, a, &m->script, &(err_info){0}) < 0)
        m->script = NULL;
    map_put(first, key, m);
}

int co_fn masks_compile(const request *rq, const schema *s, const table *t, const masks **ret)
{
    arena *a = rq->arena;
    map first = {.arena = a};
    *ret = NULL;
    if (!masks_owner(s, t)->n_masked)
        return 0;
    masks *all = arena_new(a, masks);
    all->of = arena_array(a, const mask *, t->n_columns);
    all->keeps_nulls = table_is_cdc_log(t);
    for (const column *c = t->columns; c < t->columns + t->n_columns; c++) {
        const char *call = masks_find(s, t, c->name_bytes);
        if (!call)
            continue;
        mask *m = arena_new(a, mask);
        *m = mask_decode(t->in, c->type, call, a);
        if (m->user)
            compile_user_mask(m, &first, a);
        int r = request_checkpoint(rq);
        if (r < 0)
            return r;
        all->of[c->ordinal] = m;
        all->in_key |= c->kind == COLUMN_PARTITION || c->kind == COLUMN_CLUSTERING;
    }
    *ret = all;
    return 0;
}

static int co_fn run_script(const mask *m, exec *x, const bytes *args, bytes *ret)
{
    *ret = BYTES_NULL;
    for (unsigned i = 0; i < m->as.n_args && !m->user->called_on_null; i++)
        if (script_is_null(m->as.args[i], args[i]))
            return 0;
    return script_run(m->script, x, args, ret);
}

int co_fn masks_apply(exec *x, const column *col, bytes *value)
{
    const mask *m = x->masks->of[col->ordinal];
    arena *a = x->rq.arena;
    if (!m || (!value->p && x->masks->keeps_nulls))
        return 0;
    if (!m->native && !m->script)
        return err_set(x->rq.err, ERR_INVALID,
                       "The mask %s of column %s does not exist or does not compile. Create the "
                       "function, or change the mask with ALTER TABLE",
                       mask_text(m, a), col->name);
    bytes *args = memcpy(arena_array(a, bytes, m->as.n_args), m->args, m->as.n_args * sizeof *args);
    args[0] = *value;
    int r = m->native ? function_apply(m->native, x, args, value) : run_script(m, x, args, value);
    if (r == ERR_FUNCTION_FAILURE) /* the message of a Java exception can quote the value */
        snprintf(x->rq.err->text, sizeof x->rq.err->text,
                 "The mask of column %s failed. Call %s.%s as a role with UNMASK to see why",
                 col->name, m->keyspace, m->as.name);
    if (r == 0 && value->n) /* a constant must outlive its statement */
        r = request_copy(&x->rq, *value, value);
    return r < 0 ? r : pace_check(&x->pace, &x->rq, value->n);
}

/* ---- statements that other roles can read ---- */

static bool is_word_byte(uint8_t c)
{
    return c == '_' || (c >= '0' && c <= '9') || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z');
}

static bool has_word(bytes text, const char *word)
{
    for (size_t from = 0, to = 0; from < text.n; from = ++to) {
        while (to < text.n && is_word_byte(text.p[to]))
            to++;
        if (bytes_eq_str_nocase(bytes_of(text.p + from, to - from), word))
            return true;
    }
    return false;
}

bool masks_are_mentioned(const schema *s, bytes text)
{
    for (unsigned i = 0; i < s->n_tables; i++)
        if (masks_owner(s, s->tables[i])->n_masked && has_word(text, s->tables[i]->name))
            return true;
    return false;
}

const char *without_secrets(const schema *s, const char *text, arena *a)
{
    const char *shown = without_passwords(text, a);
    return masks_are_mentioned(s, bytes_str(text)) ? without_literals(shown, a) : shown;
}
