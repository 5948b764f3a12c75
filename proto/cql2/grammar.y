/* grammar.y: CQL 2.0 (lemon). A keyword is a name wherever the keyword itself is not valid. FROM
 * and ON are exceptions, because they follow optional names. */
%include {
#include "proto/cql2/parser.h"

/* Appends to a list of the tree. */
#define PUSH(list, ...)                                                                            \
    do {                                                                                           \
        (list)->at = arena_grow(p->arena, (list)->at, (list)->n, sizeof *(list)->at);              \
        (list)->at[(list)->n++] = (__VA_ARGS__);                                                   \
    } while (0)
}
%name cql2_grammar
%token_prefix TK_
%token_type {bytes}
%default_type {bytes}
%extra_context {cql2_parser *p}
%start_symbol input

%token
    IDENT ADD ALTER AND APPLY BATCH BEGIN COLUMNFAMILY CONSISTENCY COUNT CREATE DELETE DROP FIRST
    FROM IN INDEX INSERT INTO KEY KEYSPACE LIMIT ON PRIMARY REVERSED SELECT SET TIMESTAMP TRUNCATE
    TTL TYPE UPDATE USE USING VALUES WHERE WITH.
%token COMPIDENT STRING INTEGER FLOAT UUID.
%token LP RP COMMA SEMI DOT RANGE QMARK STAR EQ LT LE GT GE PLUS MINUS.
%fallback IDENT
    ADD ALTER AND APPLY BATCH BEGIN COLUMNFAMILY CONSISTENCY COUNT CREATE DELETE DROP FIRST IN
    INDEX INSERT INTO KEY KEYSPACE LIMIT PRIMARY REVERSED SELECT SET TIMESTAMP TRUNCATE TTL TYPE
    UPDATE USE USING VALUES WHERE WITH.

%stack_overflow { cql2_fail(p, "statement is nested too deeply"); }
%syntax_error { cql2_unexpected(p, yymajor ? yyminor : BYTES_NULL); }

input ::= statement.
input ::= statement SEMI.

/* ---- names and values ---- */

name(A) ::= IDENT(A).
name(A) ::= STRING(T). { A = cql2_text(p, T); }
name(A) ::= INTEGER(A).

%type term {cql2_term}
term(A) ::= IDENT(T).   { A = cql2_term_of(p, T); }
term(A) ::= STRING(T).  { A = cql2_term_of(p, T); }
term(A) ::= INTEGER(T). { A = cql2_term_of(p, T); }
term(A) ::= FLOAT(T).   { A = cql2_term_of(p, T); }
term(A) ::= UUID(T).    { A = cql2_term_of(p, T); }
term(A) ::= QMARK.      { A = cql2_marker(p); }

%type terms {cql2_terms}
terms(A) ::= term(T).                { A = (cql2_terms){0}; PUSH(&A, T); }
terms(A) ::= terms(A) COMMA term(T). { PUSH(&A, T); }

%type table {cql2_table}
table(A) ::= name(N).             { A = (cql2_table){BYTES_NULL, N}; }
table(A) ::= name(K) DOT name(N). { A = (cql2_table){K, N}; }

/* ---- USING ---- */

%type using {cql2_using}
%type usings {cql2_using}
using(A) ::= .                { A = (cql2_using){0}; }
using(A) ::= USING usings(U). { A = U; }
usings(A) ::= using_one(A).
usings(A) ::= usings(A) using_more(U). {
    A.has_level |= U.has_level;
    A.has_timestamp |= U.has_timestamp;
    A.has_ttl |= U.has_ttl;
    A.level = U.has_level ? U.level : A.level;
    A.timestamp_us = U.has_timestamp ? U.timestamp_us : A.timestamp_us;
    A.ttl_s = U.has_ttl ? U.ttl_s : A.ttl_s;
}
%type using_one {cql2_using}
%type using_more {cql2_using}
using_more(A) ::= AND using_one(U). { A = U; }
using_more(A) ::= using_one(A).
using_one(A) ::= CONSISTENCY IDENT(L). {
    A = (cql2_using){.has_level = true, .level = cql2_level(p, L)};
}
using_one(A) ::= TIMESTAMP INTEGER(T). {
    A = (cql2_using){.has_timestamp = true, .timestamp_us = cql2_integer(p, T)};
}
using_one(A) ::= TTL INTEGER(T). {
    A = (cql2_using){.has_ttl = true, .ttl_s = cql2_integer(p, T)};
}

/* ---- SELECT ---- */

%type select {cql2_select}
%type selected {cql2_select}
%type columns {cql2_select}
%type where {cql2_select}
%type limit {int64_t}
statement ::= select(S). {
    p->statement->kind = CQL2_SELECT;
    p->statement->select = S;
}
select(A) ::= SELECT selected(S) FROM table(T) using(U) where(W) limit(L). {
    A = S;
    A.table = T;
    A.using = U;
    A.keys = W.keys;
    A.relations = W.relations;
    A.limit = L;
}
selected(A) ::= columns(A).
selected(A) ::= COUNT LP columns(S) RP. {
    A = S;
    A.counts = true;
}

%type first {int64_t}
%type reversed {bool}
columns(A) ::= first(F) reversed(R) list(L). {
    A = L;
    A.has_first = F >= 0;
    A.first = F >= 0 ? F : CQL2_COLUMNS;
    A.reversed = R;
}
first(A) ::= .                 { A = -1; }
first(A) ::= FIRST INTEGER(N). { A = cql2_integer(p, N); }
reversed(A) ::= .              { A = false; }
reversed(A) ::= REVERSED.      { A = true; }
%type list {cql2_select}
list(A) ::= terms(T). { A = (cql2_select){.selected = CQL2_NAMES, .columns = T}; }
list(A) ::= STAR.     { A = (cql2_select){.selected = CQL2_STAR}; }
list(A) ::= term(S) RANGE term(F). {
    A = (cql2_select){.selected = CQL2_RANGE};
    PUSH(&A.columns, S);
    PUSH(&A.columns, F);
}

limit(A) ::= .                 { A = CQL2_ROWS; }
limit(A) ::= LIMIT INTEGER(N). { A = cql2_integer(p, N); }

where(A) ::= .                   { A = (cql2_select){0}; }
where(A) ::= WHERE relations(R). { A = (cql2_select){.relations = R}; }
where(A) ::= WHERE in(K).        { A = (cql2_select){.keys = K}; }

%type in {cql2_keys}
in(A) ::= term(N) IN LP terms(V) RP. { A = (cql2_keys){N, V}; }

%type relations {cql2_relations}
%type relation {cql2_relation}
%type operator {cql2_operator}
relations(A) ::= relation(R).                  { A = (cql2_relations){0}; PUSH(&A, R); }
relations(A) ::= relations(A) AND relation(R). { PUSH(&A, R); }
relation(A) ::= term(N) operator(O) term(V).   { A = (cql2_relation){N, V, O}; }
operator(A) ::= EQ. { A = CQL2_EQ; }
operator(A) ::= LT. { A = CQL2_LT; }
operator(A) ::= LE. { A = CQL2_LE; }
operator(A) ::= GT. { A = CQL2_GT; }
operator(A) ::= GE. { A = CQL2_GE; }

/* ---- INSERT, UPDATE, DELETE, BATCH ---- */

%type write {cql2_write}
%type writes {cql2_batch}
statement ::= write(W). {
    p->statement->kind = CQL2_BATCH;
    p->statement->batch.alone = true;
    PUSH(&p->statement->batch, W);
}
statement ::= BEGIN BATCH using(U) writes(W) APPLY BATCH. {
    p->statement->kind = CQL2_BATCH;
    p->statement->batch = W;
    p->statement->batch.using = U;
}
writes(A) ::= write(W) semi.           { A = (cql2_batch){0}; PUSH(&A, W); }
writes(A) ::= writes(A) write(W) semi. { PUSH(&A, W); }
semi ::= .
semi ::= SEMI.

write(A) ::= INSERT INTO table(T) LP terms(N) RP VALUES LP terms(V) RP using(U). {
    A = cql2_insert(p, N, V);
    A.table = T;
    A.using = U;
}
write(A) ::= UPDATE table(T) using(U) SET assignments(S) WHERE keys(K). {
    A = (cql2_write){.table = T, .using = U, .set = S, .keys = K};
}
write(A) ::= DELETE deleted(D) FROM table(T) using(U) WHERE keys(K). {
    A = (cql2_write){.deletes = true, .table = T, .using = U, .set = D, .keys = K};
}

%type keys {cql2_keys}
keys(A) ::= in(A).
keys(A) ::= term(N) EQ term(V). {
    A = (cql2_keys){.name = N};
    PUSH(&A.values, V);
}

%type deleted {cql2_assignments}
deleted(A) ::= . { A = (cql2_assignments){0}; }
deleted(A) ::= terms(T). {
    A = (cql2_assignments){0};
    for (uint32_t i = 0; i < T.n; i++)
        PUSH(&A, (cql2_assignment){.name = T.at[i]});
}

%type assignments {cql2_assignments}
%type assignment {cql2_assignment}
assignments(A) ::= assignment(S).                      { A = (cql2_assignments){0}; PUSH(&A, S); }
assignments(A) ::= assignments(A) COMMA assignment(S). { PUSH(&A, S); }
assignment(A) ::= term(N) EQ term(V).               { A = (cql2_assignment){N, V, V, '='}; }
assignment(A) ::= term(N) EQ term(B) PLUS term(V).  { A = (cql2_assignment){N, B, V, '+'}; }
assignment(A) ::= term(N) EQ term(B) MINUS term(V). { A = (cql2_assignment){N, B, V, '-'}; }
assignment(A) ::= term(N) EQ term(B) INTEGER(V).    { A = cql2_decrement(p, N, B, V); }

/* ---- the schema ---- */

statement ::= USE name(N). {
    p->statement->kind = CQL2_USE;
    p->statement->name = N;
}
statement ::= TRUNCATE table(T). {
    p->statement->kind = CQL2_TRUNCATE;
    p->statement->table = T;
}
statement ::= CREATE KEYSPACE name(N) WITH properties(P). {
    p->statement->kind = CQL2_CREATE_KEYSPACE;
    p->statement->name = N;
    p->statement->properties = P;
}
statement ::= CREATE COLUMNFAMILY name(N) definitions(D) with(P). {
    p->statement->kind = CQL2_CREATE_TABLE;
    p->statement->name = N;
    p->statement->columns = D;
    p->statement->properties = P;
}
statement ::= CREATE INDEX index_name(N) ON name(T) LP name(C) RP. {
    p->statement->kind = CQL2_CREATE_INDEX;
    p->statement->name = N;
    p->statement->on = T;
    PUSH(&p->statement->columns, (cql2_column){.name = C});
}
statement ::= DROP KEYSPACE name(N). {
    p->statement->kind = CQL2_DROP_KEYSPACE;
    p->statement->name = N;
}
statement ::= DROP COLUMNFAMILY name(N). {
    p->statement->kind = CQL2_DROP_TABLE;
    p->statement->name = N;
}
statement ::= DROP INDEX name(N). {
    p->statement->kind = CQL2_DROP_INDEX;
    p->statement->name = N;
}
statement ::= ALTER COLUMNFAMILY name(N) alteration. { p->statement->name = N; }

alteration ::= ADD name(C) name(T). {
    p->statement->kind = CQL2_ADD_COLUMN;
    PUSH(&p->statement->columns, (cql2_column){.name = C, .type = T});
}
alteration ::= ALTER name(C) TYPE name(T). {
    p->statement->kind = CQL2_ALTER_COLUMN;
    PUSH(&p->statement->columns, (cql2_column){.name = C, .type = T});
}
alteration ::= DROP name(C). {
    p->statement->kind = CQL2_DROP_COLUMN;
    PUSH(&p->statement->columns, (cql2_column){.name = C});
}
alteration ::= WITH properties(P). {
    p->statement->kind = CQL2_ALTER_TABLE;
    p->statement->properties = P;
}

index_name(A) ::= .        { A = BYTES_EMPTY; }
index_name(A) ::= name(A).

%type definitions {cql2_columns}
%type column_list {cql2_columns}
%type column {cql2_column}
definitions(A) ::= .                      { A = (cql2_columns){0}; }
definitions(A) ::= LP column_list(C) RP.  { A = C; }
column_list(A) ::= column(C).                      { A = (cql2_columns){0}; PUSH(&A, C); }
column_list(A) ::= column_list(A) COMMA column(C). { PUSH(&A, C); }
column(A) ::= name(N) name(T).             { A = (cql2_column){N, T, false}; }
column(A) ::= name(N) name(T) PRIMARY KEY. { A = (cql2_column){N, T, true}; }

%type with {cql2_properties}
%type properties {cql2_properties}
%type property {cql2_property}
with(A) ::= .                   { A = (cql2_properties){0}; }
with(A) ::= WITH properties(P). { A = P; }
properties(A) ::= property(P).                   { A = (cql2_properties){0}; PUSH(&A, P); }
properties(A) ::= properties(A) AND property(P). {
    if (A.n == 1024)
        cql2_fail(p, "the statement exceeds the limit of 1024 properties");
    PUSH(&A, P);
}
property(A) ::= property_name(N) EQ value(V).    { A = (cql2_property){N, V}; }
property_name(A) ::= IDENT(A).
property_name(A) ::= COMPIDENT(A).
value(A) ::= name(A).
value(A) ::= FLOAT(A).

%code {
void cql2_run_grammar(cql2_parser *p)
{
    yyParser engine;
    bytes text;
    int token;
    unsigned count = 0;
    cql2_grammarInit(&engine, p);
    do {
        token = cql2_next_token(p, &text);
        if (token < 0)
            cql2_unexpected(p, text);
        else
            cql2_grammar(&engine, token, text);
        if (++count % 1024 == 0 && p->pacer && !p->failed)
            p->stopped = p->pacer->checkpoint(p->pacer->arg);
    } while (token > 0 && !p->failed && !p->stopped);
    cql2_grammarFinalize(&engine);
}
}
