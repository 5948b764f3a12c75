/* subject.h: the entry type of a statement, and the keyspace and object that it concerns.
 *
 * Owner:  a subject points into the syntax tree, the given keyspace name and the arena.
 * Thread: any; pure.
 */
#pragma once
#include "cql/parse/ast.h"
#include "proto/cql2/tree.h"
#include "server/observe/audit/entry.h"

typedef struct audit_subject {
    audit_type type;
    bytes keyspace, scope;
    /* A batch in one text has a subject for each keyspace. The first that the filters accept is
     * logged, so a write to an excluded keyspace cannot hide the others. */
    const struct audit_subject *next;
} audit_subject;

/* `keyspace` is the default for names that are not qualified with one. */
audit_subject audit_subject_of_cql3(const ast_statement *s, bytes keyspace, arena *a);
audit_subject audit_subject_of_cql2(const cql2_statement *s, bytes keyspace, arena *a);
