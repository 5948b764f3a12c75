/* COMMENT ON and SECURITY LABEL ON. The statements differ only in the text that they set. */
#include "base/unicode.h"
#include "cql/schema/ddl.h"
#include "model/schema/annotations.h"

typedef struct annotating {
    ddl_step *step;
    const ast_annotation *ast;
    annotation_kind kind;
    const char *noun; /* for messages */
    const char *text; /* NULL: the annotation is removed */
    const keyspace *in;
    const char *name; /* of the table or the type */
} annotating;

/* Cassandra 6 describes a table's option `comment`, of any length, also as a COMMENT ON TABLE. */
static bool repeats_option(const annotating *x)
{
    if (x->kind != ANNOTATION_COMMENT || x->ast->on != AST_ON_TABLE)
        return false;
    const ddl_step *s = x->step;
    const char *ks = ast_keyspace_of(&x->ast->name, s->d->keyspace, s->rq->arena);
    const table *t = schema_table(s->now->schema, ks, x->name);
    return t && t->options.comment && !strcmp(t->options.comment, x->text);
}

static int check_text(const annotating *x)
{
    err_info *err = x->step->rq->err;
    int64_t length = (int64_t)unicode_utf16_length(x->ast->text);
    int64_t most = x->step->d->q->limits.annotation_max[x->kind];
    if (!length)
        return err_set(err, ERR_INVALID, "Cannot set %s to empty string", x->noun);
    if (!unicode_is_valid(x->ast->text))
        return err_set(err, ERR_INVALID, "A %s must be valid UTF-8", x->noun);
    if (length > most && !repeats_option(x))
        return err_set(err, ERR_INVALID, "%s length (%lld) exceeds maximum allowed length (%lld)",
                       x->noun, (long long)length, (long long)most);
    return 0;
}

static void put_in_cell(const annotating *x, const type *udt, unsigned index)
{
    const ddl_step *s = x->step;
    const schema_edit edit = {s->now->schema, s->rq->arena, s->out};
    schema_put_annotation(&edit, (annotation_place){x->in, udt, index}, x->kind, x->text);
}

static int annotate_keyspace(const annotating *x)
{
    put_in_cell(x, NULL, 0);
    ddl_report(x->step, "UPDATED", "KEYSPACE", x->in->name, "");
    return 0;
}

/* A user type or one of its fields. */
static int annotate_type(const annotating *x)
{
    err_info *err = x->step->rq->err;
    const bytes field = x->ast->part;
    const type *udt = keyspace_type(x->in, x->name);
    if (!udt)
        return err_set(err, ERR_INVALID, "Type '%s.%s' doesn't exist", x->in->name, x->name);
    int position = field.p ? type_find_field(udt, field) : -1;
    if (field.p && position < 0)
        return err_set(err, ERR_INVALID, "Field '%.*s' doesn't exist in type '%s.%s'", (int)field.n,
                       field.p, x->in->name, x->name);
    put_in_cell(x, udt, (unsigned)(position + 1));
    ddl_report(x->step, "UPDATED", "TYPE", x->in->name, x->name);
    return 0;
}

/* A table or one of its columns. */
static int annotate_table(const annotating *x)
{
    ddl_step *s = x->step;
    const bytes name = x->ast->part;
    const table *t;
    int r = ddl_find_table(s, x->in->name, x->name, false, &t);
    if (r < 0 || (r = cdc_refuse_log(t, "alter", s->rq->err)) < 0)
        return r;
    if (t->view)
        return err_set(s->rq->err, ERR_INVALID, "Cannot set %s on non-regular table '%s.%s'",
                       x->noun, t->keyspace, t->name);
    const column *c = name.p ? table_column(t, name) : NULL;
    if (name.p && !c)
        return err_set(s->rq->err, ERR_INVALID, "Column '%.*s' doesn't exist in table '%s.%s'",
                       (int)name.n, name.p, t->keyspace, t->name);
    table_draft d;
    table_draft_of(t, s->rq->arena, &d);
    (c ? &d.columns[c->ordinal].annotations : &d.annotations)->text[x->kind] = x->text;
    if (!c && x->kind == ANNOTATION_COMMENT)
        d.options.comment = x->text ? x->text : "";
    if ((r = ddl_put_table(s, &d, t)) == 0)
        ddl_report(s, "UPDATED", "TABLE", t->keyspace, t->name);
    return r;
}

int ddl_annotate(ddl_step *s)
{
    const ast_annotation *ast = s->d->ast->comment; /* both statements have one form */
    const bool is_comment = s->d->ast->kind == AST_COMMENT;
    annotating x = {.step = s,
                    .ast = ast,
                    .kind = is_comment ? ANNOTATION_COMMENT : ANNOTATION_LABEL,
                    .noun = is_comment ? "comment" : "security label",
                    .text = ast->text.p ? arena_str(s->rq->arena, ast->text) : NULL,
                    .name = arena_str(s->rq->arena, ast->name.name)};
    int r = x.text ? check_text(&x) : 0;
    if (r < 0 || (r = ddl_keyspace_of(s, &ast->name, &x.in)) < 0)
        return r;
    if (ast->provider.p)
        ddl_warn(s->d,
                 "Provider functionality not implemented. Provider '%.*s' will not be loaded or "
                 "invoked.",
                 (int)ast->provider.n, ast->provider.p);
    return ast->on == AST_ON_KEYSPACE                          ? annotate_keyspace(&x)
           : ast->on == AST_ON_TYPE || ast->on == AST_ON_FIELD ? annotate_type(&x)
                                                               : annotate_table(&x);
}
