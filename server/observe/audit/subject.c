#include "server/observe/audit/subject.h"

static audit_subject subject_in(audit_type type, bytes keyspace, bytes otherwise, bytes scope)
{
    return (audit_subject){type, keyspace.p ? keyspace : otherwise, scope, NULL};
}

/* Batches are walked backwards, so that the first statement's keyspace comes first. */
static void prepend_keyspace(audit_subject *batch, bytes keyspace, bool is_first, arena *a)
{
    if (!is_first && !bytes_eq(batch->keyspace, keyspace)) {
        audit_subject *rest = arena_new(a, audit_subject);
        *rest = *batch;
        batch->next = rest;
    }
    batch->keyspace = keyspace;
}

/* ---- CQL 3 ---- */

static audit_subject named(audit_type type, const ast_name *name, bytes keyspace)
{
    return subject_in(type, name->keyspace, keyspace, name->name);
}

static audit_subject of_keyspace(audit_type type, bytes name)
{
    return (audit_subject){.type = type, .keyspace = name};
}

/* Roles and grants belong to no keyspace: USE of an excluded one must not hide them. */
static audit_subject of_roles(audit_type type)
{
    return (audit_subject){.type = type};
}

static audit_subject of_write(const ast_statement *s, bytes keyspace)
{
    return s->kind == AST_INSERT   ? named(AUDIT_UPDATE, &s->insert->table, keyspace)
           : s->kind == AST_UPDATE ? named(AUDIT_UPDATE, &s->update->table, keyspace)
                                   : named(AUDIT_DELETE, &s->delete->table, keyspace);
}

static audit_subject of_batch(const ast_statements *all, bytes keyspace, arena *a)
{
    audit_subject batch = of_keyspace(AUDIT_BATCH, keyspace);
    for (uint32_t i = all->n; i-- > 0;)
        prepend_keyspace(&batch, of_write(all->at[i], keyspace).keyspace, i + 1 == all->n, a);
    return batch;
}

static audit_subject of_read(const ast_transaction *t, uint32_t i, bytes keyspace)
{
    const ast_statement *read = i < t->lets.n ? t->lets.at[i].select : t->select;
    return named(AUDIT_SELECT, &read->select->table, keyspace);
}

/* Its reads follow once more as queries, for a filter that accepts QUERY but not DML. */
static audit_subject of_transaction(const ast_transaction *t, bytes keyspace, arena *a)
{
    uint32_t n_reads = t->lets.n + (t->select != NULL), n = n_reads + t->writes.n;
    audit_subject *all = arena_array(a, audit_subject, n + n_reads + 1);
    all[0] = of_keyspace(AUDIT_TRANSACTION, keyspace); /* if it is empty */
    for (uint32_t i = 0; i < n; i++) {
        audit_subject one =
            i < n_reads ? of_read(t, i, keyspace) : of_write(t->writes.at[i - n_reads], keyspace);
        all[i] = of_keyspace(AUDIT_TRANSACTION, one.keyspace);
        if (i < n_reads)
            all[n + i] = one;
    }
    for (uint32_t i = 1; i < n + n_reads; i++)
        all[i - 1].next = &all[i];
    return all[0];
}

static audit_subject of_new_index(const ast_create_index *i, bytes keyspace)
{
    bytes named_keyspace = i->table.keyspace.p ? i->table.keyspace : i->name.keyspace;
    return subject_in(AUDIT_CREATE_INDEX, named_keyspace, keyspace, i->name.name);
}

static audit_subject of_new_view(const ast_create_view *v, bytes keyspace)
{
    return named(AUDIT_CREATE_VIEW, &v->name, v->table.keyspace.p ? v->table.keyspace : keyspace);
}

/* As in Cassandra, a field counts as its type. */
static audit_subject of_annotation(const ast_statement *s, bytes keyspace)
{
    static const audit_type types[][2] = {
        [AST_ON_KEYSPACE] = {AUDIT_COMMENT_KEYSPACE, AUDIT_SECURITY_LABEL_KEYSPACE},
        [AST_ON_TABLE] = {AUDIT_COMMENT_TABLE, AUDIT_SECURITY_LABEL_TABLE},
        [AST_ON_COLUMN] = {AUDIT_COMMENT_COLUMN, AUDIT_SECURITY_LABEL_COLUMN},
        [AST_ON_TYPE] = {AUDIT_COMMENT_TYPE, AUDIT_SECURITY_LABEL_TYPE},
        [AST_ON_FIELD] = {AUDIT_COMMENT_TYPE, AUDIT_SECURITY_LABEL_TYPE},
    };
    return named(types[s->comment->on][s->kind == AST_SECURITY_LABEL], &s->comment->name, keyspace);
}

/* The compiler reports a statement kind that has no case. */
audit_subject audit_subject_of_cql3(const ast_statement *s, bytes keyspace, arena *a)
{
    switch (s->kind) {
    case AST_USE:
        return of_keyspace(AUDIT_USE_KEYSPACE, s->use->name);
    case AST_SELECT:
        return named(AUDIT_SELECT, &s->select->table, keyspace);
    case AST_INSERT:
    case AST_UPDATE:
    case AST_DELETE:
        return of_write(s, keyspace);
    case AST_BATCH:
        return of_batch(&s->batch->statements, keyspace, a);
    case AST_TRANSACTION:
        return of_transaction(s->transaction, keyspace, a);
    case AST_TRUNCATE:
        return named(AUDIT_TRUNCATE, s->truncate, keyspace);
    case AST_DESCRIBE:
        return subject_in(AUDIT_DESCRIBE, s->describe->name.keyspace, keyspace, BYTES_NULL);
    case AST_CREATE_KEYSPACE:
        return of_keyspace(AUDIT_CREATE_KEYSPACE, s->keyspace->name.name);
    case AST_ALTER_KEYSPACE:
        return of_keyspace(AUDIT_ALTER_KEYSPACE, s->alter_keyspace->name.name);
    case AST_DROP_KEYSPACE:
        return of_keyspace(AUDIT_DROP_KEYSPACE, s->drop_keyspace->name.name);
    case AST_CREATE_TABLE:
        return named(s->create_table->like.name.p ? AUDIT_CREATE_TABLE_LIKE : AUDIT_CREATE_TABLE,
                     &s->create_table->name, keyspace);
    case AST_ALTER_TABLE:
        return named(AUDIT_ALTER_TABLE, &s->alter_table->name, keyspace);
    case AST_DROP_TABLE:
        return named(AUDIT_DROP_TABLE, &s->drop_table->name, keyspace);
    case AST_CREATE_INDEX:
        return of_new_index(s->create_index, keyspace);
    case AST_DROP_INDEX:
        return named(AUDIT_DROP_INDEX, &s->drop_index->name, keyspace);
    case AST_CREATE_TYPE:
        return named(AUDIT_CREATE_TYPE, &s->create_type->name, keyspace);
    case AST_ALTER_TYPE:
        return named(AUDIT_ALTER_TYPE, &s->alter_type->name, keyspace);
    case AST_DROP_TYPE:
        return named(AUDIT_DROP_TYPE, &s->drop_type->name, keyspace);
    case AST_CREATE_VIEW:
        return of_new_view(s->create_view, keyspace);
    case AST_ALTER_VIEW:
        return named(AUDIT_ALTER_VIEW, &s->alter_view->name, keyspace);
    case AST_DROP_VIEW:
        return named(AUDIT_DROP_VIEW, &s->drop_view->name, keyspace);
    case AST_CREATE_FUNCTION:
        return named(AUDIT_CREATE_FUNCTION, &s->create_function->name, keyspace);
    case AST_DROP_FUNCTION:
        return named(AUDIT_DROP_FUNCTION, &s->drop_function->name, keyspace);
    case AST_CREATE_AGGREGATE:
        return named(AUDIT_CREATE_AGGREGATE, &s->create_aggregate->name, keyspace);
    case AST_DROP_AGGREGATE:
        return named(AUDIT_DROP_AGGREGATE, &s->drop_aggregate->name, keyspace);
    case AST_CREATE_TRIGGER:
        return subject_in(AUDIT_CREATE_TRIGGER, s->create_trigger->table.keyspace, keyspace,
                          s->create_trigger->name.name);
    case AST_DROP_TRIGGER:
        return subject_in(AUDIT_DROP_TRIGGER, s->drop_trigger->table.keyspace, keyspace,
                          s->drop_trigger->name.name);
    case AST_COMMENT:
    case AST_SECURITY_LABEL:
        return of_annotation(s, keyspace);
    case AST_CREATE_ROLE:
        return of_roles(AUDIT_CREATE_ROLE);
    case AST_ALTER_ROLE:
        return of_roles(AUDIT_ALTER_ROLE);
    case AST_DROP_ROLE:
        return of_roles(AUDIT_DROP_ROLE);
    case AST_GRANT:
    case AST_GRANT_ROLE:
        return of_roles(AUDIT_GRANT);
    case AST_REVOKE:
    case AST_REVOKE_ROLE:
        return of_roles(AUDIT_REVOKE);
    case AST_LIST_PERMISSIONS:
        return of_roles(AUDIT_LIST_PERMISSIONS);
    case AST_LIST_ROLES:
        return of_roles(AUDIT_LIST_ROLES);
    case AST_SERVICE_LEVEL:
    case AST_LIST_SERVICE_LEVELS:
        return of_roles(AUDIT_SERVICE_LEVEL);
    case AST_LIST_SUPERUSERS:
        return of_roles(AUDIT_LIST_SUPERUSERS);
    case AST_ADD_IDENTITY:
        return of_roles(AUDIT_CREATE_IDENTITY);
    case AST_DROP_IDENTITY:
        return of_roles(AUDIT_DROP_IDENTITY);
    case AST_KIND_COUNT:
        break;
    }
    return of_keyspace(AUDIT_REQUEST_FAILURE, keyspace);
}

/* ---- CQL 2 ---- */

static audit_subject of_table(audit_type type, const cql2_table *t, bytes keyspace)
{
    return subject_in(type, t->keyspace, keyspace, t->name);
}

static audit_subject of_cql2_write(const cql2_write *w, bytes keyspace)
{
    return of_table(w->deletes ? AUDIT_DELETE : AUDIT_UPDATE, &w->table, keyspace);
}

static audit_subject of_cql2_batch(const cql2_batch *b, bytes keyspace, arena *a)
{
    if (b->alone)
        return of_cql2_write(b->at, keyspace);
    audit_subject batch = of_keyspace(AUDIT_BATCH, keyspace);
    for (uint32_t i = b->n; i-- > 0;)
        prepend_keyspace(&batch, of_cql2_write(&b->at[i], keyspace).keyspace, i + 1 == b->n, a);
    return batch;
}

audit_subject audit_subject_of_cql2(const cql2_statement *s, bytes keyspace, arena *a)
{
    switch (s->kind) {
    case CQL2_USE:
        return of_keyspace(AUDIT_USE_KEYSPACE, s->name);
    case CQL2_SELECT:
        return of_table(AUDIT_SELECT, &s->select.table, keyspace);
    case CQL2_BATCH:
        return of_cql2_batch(&s->batch, keyspace, a);
    case CQL2_TRUNCATE:
        return of_table(AUDIT_TRUNCATE, &s->table, keyspace);
    case CQL2_CREATE_KEYSPACE:
        return of_keyspace(AUDIT_CREATE_KEYSPACE, s->name);
    case CQL2_DROP_KEYSPACE:
        return of_keyspace(AUDIT_DROP_KEYSPACE, s->name);
    case CQL2_CREATE_TABLE:
        return subject_in(AUDIT_CREATE_TABLE, BYTES_NULL, keyspace, s->name);
    case CQL2_DROP_TABLE:
        return subject_in(AUDIT_DROP_TABLE, BYTES_NULL, keyspace, s->name);
    case CQL2_CREATE_INDEX:
        return subject_in(AUDIT_CREATE_INDEX, BYTES_NULL, keyspace, s->name);
    case CQL2_DROP_INDEX:
        return subject_in(AUDIT_DROP_INDEX, BYTES_NULL, keyspace, s->name);
    case CQL2_ADD_COLUMN:
    case CQL2_ALTER_COLUMN:
    case CQL2_DROP_COLUMN:
    case CQL2_ALTER_TABLE:
        return subject_in(AUDIT_ALTER_TABLE, BYTES_NULL, keyspace, s->name);
    }
    return of_keyspace(AUDIT_REQUEST_FAILURE, keyspace);
}
