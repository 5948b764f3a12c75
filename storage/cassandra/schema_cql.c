/* schema_cql.c: the catalog from a snapshot's schema.cql.
 *
 * Cassandra generates the file, so this reads its few forms and not all of CQL. A table that the
 * writing release cannot create stands in a comment; statements are found there, too. */
#include <ctype.h>
#include <stdlib.h>
#include <strings.h>

#include "storage/cassandra/catalog.h"

enum { SCHEMA_BYTES_MAX = 16 << 20 };

typedef struct scanner {
    arena *arena;
    const char *at;
} scanner;

static char peek(scanner *s)
{
    for (bool comment; (comment = !strncmp(s->at, "--", 2)) || isspace((uint8_t)*s->at);)
        s->at += comment ? strcspn(s->at, "\n") : 1;
    return *s->at;
}

static bool is_word_char(char c)
{
    return isalnum((uint8_t)c) || c == '_';
}

/* Takes these words or signs, which single blanks separate, if all of them come next. */
static bool accept(scanner *s, const char *words)
{
    scanner ahead = *s;
    for (size_t n; (n = strcspn(words, " ")); words += n + (words[n] == ' ')) {
        peek(&ahead);
        if (strncasecmp(ahead.at, words, n) || (is_word_char(*words) && is_word_char(ahead.at[n])))
            return false;
        ahead.at += n;
    }
    *s = ahead;
    return true;
}

/* A quoted text or name without its quotes, a word, or one sign. */
static char *take(scanner *s)
{
    char first = peek(s);
    const char *start = s->at;
    if (first != '\'' && first != '"') {
        s->at += first != 0;
        while (is_word_char(first) && is_word_char(*s->at))
            s->at++;
        return arena_str(s->arena, bytes_of(start, (size_t)(s->at - start)));
    }
    buf b = {0};
    for (s->at++; *s->at && (*s->at != first || *++s->at == first); s->at++)
        buf_u8(&b, (uint8_t)*s->at);
    return buf_finish_str(&b, s->arena);
}

/* The text up to one of these signs or words outside of brackets and quotes. */
static const char *take_until(scanner *s, const char *const *ends)
{
    peek(s);
    const char *start = s->at, *end = start;
    for (int depth = 0; peek(s) && peek(s) != ';'; take(s), end = s->at) {
        for (const char *const *e = ends; *e && depth <= 0; e++)
            if (accept(&(scanner){s->arena, s->at}, *e))
                goto out;
        depth += !!strchr("({", *s->at) - !!strchr(")}", *s->at);
        depth += ends[0][0] == ',' ? (*s->at == '<') - (*s->at == '>') : 0; /* within types */
    }
out:
    return arena_str(s->arena, bytes_of(start, (size_t)(end - start)));
}

static options take_map(scanner *s)
{
    option *all = NULL;
    unsigned n = 0;
    for (bool more = accept(s, "{") && peek(s) != '}'; more; more = accept(s, ",")) {
        const char *name = take(s);
        accept(s, ":");
        *array_add(s->arena, all, n) = (option){name, take(s)};
    }
    accept(s, "}");
    return (options){n, all};
}

options options_of_text(arena *a, const char *text)
{
    return take_map(&(scanner){a, text});
}

typedef struct parser {
    scanner in;
    catalog *catalog;
    const cassandra_file *folder;
    const char *text;
    catalog_entry *table;
} parser;

static void refuse(parser *p, catalog_entry *t)
{
    unsigned line = 1;
    peek(&p->in);
    for (const char *c = p->text; !t->unsupported && c < p->in.at; c++)
        line += *c == '\n';
    if (!t->unsupported)
        t->unsupported = arena_printf(p->in.arena, "line %u of %s/schema.cql cannot be read", line,
                                      p->folder->folder);
}

/* Of [KEYSPACE.]NAME. */
static const char *take_name(parser *p, const char **ret_keyspace)
{
    accept(&p->in, "IF NOT EXISTS");
    const char *keyspace = "", *name = take(&p->in);
    if (accept(&p->in, ".")) {
        keyspace = name;
        name = take(&p->in);
    }
    if (ret_keyspace)
        *ret_keyspace = p->folder->table ? p->folder->keyspace : keyspace;
    return name;
}

static catalog_entry *take_entry(parser *p, cassandra_object o)
{
    const char *keyspace, *name = take_name(p, &keyspace);
    bool renamed = o != CASSANDRA_TYPE && p->folder->table;
    return catalog_add(p->catalog, o, keyspace, renamed ? p->folder->table : name);
}

static void take_column(parser *p, catalog_entry *t)
{
    static const char *const ends[] = {",",     ")",           "static", "MASKED WITH",
                                       "CHECK", "PRIMARY KEY", NULL};
    static const char *const check_ends[] = {")", ",", "PRIMARY KEY", NULL};
    scanner *s = &p->in;
    const char *name = take(s);
    /* A user type may be named check. */
    const char *type_text =
        accept(&(scanner){s->arena, s->at}, "CHECK") ? take(s) : take_until(s, ends);
    catalog_column *c =
        catalog_add_column(p->catalog, t, (catalog_column){name, type_text, COLUMN_REGULAR, 0});
    if (accept(s, "static"))
        c->kind = COLUMN_STATIC;
    if (accept(s, "MASKED WITH"))
        c->mask = take_until(s, ends);
    if (accept(s, "CHECK"))
        c->check = take_until(s, check_ends);
    if (accept(s, "PRIMARY KEY"))
        c->kind = COLUMN_PARTITION;
}

static void take_key_column(parser *p, column_kind kind, int position)
{
    const char *name = take(&p->in);
    catalog_column *c = catalog_find_column(p->table, name);
    c = c ? c
          : catalog_add_column(p->catalog, p->table, (catalog_column){name, "", kind, position});
    c->kind = kind;
    c->position = position;
}

static void take_key(parser *p)
{
    scanner *s = &p->in;
    bool several = accept(s, "(");
    int n = 0;
    do
        take_key_column(p, COLUMN_PARTITION, n++);
    while (several && !accept(s, ")") && accept(s, ","));
    for (n = 0; accept(s, ","); n++)
        take_key_column(p, COLUMN_CLUSTERING, n);
    accept(s, ")");
}

static void take_columns(parser *p, catalog_entry *t)
{
    for (bool more = accept(&p->in, "("); more; more = accept(&p->in, ","))
        if (t == p->table && accept(&p->in, "PRIMARY KEY ("))
            take_key(p);
        else
            take_column(p, t);
    if (!accept(&p->in, ")"))
        refuse(p, t);
}

static void make_compact(catalog *c, catalog_entry *t)
{
    unsigned n[COLUMN_REGULAR + 1] = {0};
    for (unsigned i = 0; i < t->n_columns; i++)
        n[t->columns[i].kind]++;
    if (catalog_find_column(t, ""))
        t->flags = TABLE_SUPER | TABLE_COMPOUND;
    else if (n[COLUMN_CLUSTERING] && !n[COLUMN_STATIC])
        t->flags = TABLE_DENSE | (n[COLUMN_CLUSTERING] > 1 ? TABLE_COMPOUND : 0);
    else
        t->flags = 0;
    if (n[COLUMN_CLUSTERING])
        return;
    for (unsigned i = 0; i < t->n_columns; i++)
        if (t->columns[i].kind == COLUMN_REGULAR)
            t->columns[i].kind = COLUMN_STATIC;
    catalog_add_column(c, t, (catalog_column){"", "text", COLUMN_CLUSTERING, 0});
    catalog_add_column(
        c, t, (catalog_column){"", catalog_counts(t) ? "counter" : "blob", COLUMN_REGULAR, 0});
    t->guessed = true;
}

static void take_order(parser *p)
{
    do {
        catalog_column *c = catalog_find_column(p->table, take(&p->in));
        bool desc = !strcasecmp(take(&p->in), "DESC");
        if (c)
            c->desc = desc;
    } while (accept(&p->in, ","));
    accept(&p->in, ")");
}

static void take_option(parser *p)
{
    static const char *const ends[] = {"AND", NULL};
    scanner *s = &p->in;
    const char *name = take(s);
    accept(s, "=");
    if (!strcasecmp(name, "id"))
        p->table->id = take_until(s, ends);
    else if (peek(s) == '{')
        catalog_set_map_option(p->catalog, p->table, name, take_map(s));
    else
        catalog_set_option(p->catalog, p->table, name,
                           peek(s) == '\'' ? take(s) : take_until(s, ends));
}

static void take_options(parser *p)
{
    scanner *s = &p->in;
    for (bool more = accept(s, "WITH"); more; more = accept(s, "AND"))
        if (accept(s, "COMPACT STORAGE"))
            make_compact(p->catalog, p->table);
        else if (accept(s, "CLUSTERING ORDER BY ("))
            take_order(p);
        else
            take_option(p);
    if (peek(s) && peek(s) != ';')
        refuse(p, p->table);
}

static void take_view(parser *p)
{
    static const char *const ends[] = {"PRIMARY KEY", NULL};
    scanner *s = &p->in;
    catalog_entry *v = p->table = take_entry(p, CASSANDRA_VIEW);
    v->all_columns = accept(s, "AS SELECT *");
    for (bool more = accept(s, "AS SELECT"); more; more = accept(s, ","))
        catalog_add_column(p->catalog, v, (catalog_column){take(s), "", COLUMN_REGULAR, 0});
    accept(s, "FROM");
    v->base = take_name(p, NULL);
    accept(s, "WHERE");
    v->where = take_until(s, ends);
    if (accept(s, "PRIMARY KEY ("))
        take_key(p);
    take_options(p);
}

static void take_alter(parser *p)
{
    scanner *s = &p->in;
    catalog_entry *t = p->table;
    take_name(p, NULL);
    if (accept(s, "ADD")) {
        take_column(p, t);
        return;
    }
    catalog_column *c = accept(s, "DROP") ? catalog_find_column(t, take(s)) : NULL;
    if (!c || !accept(s, "USING TIMESTAMP")) {
        refuse(p, t);
        return;
    }
    c->dropped_us = strtoll(s->at, (char **)&s->at, 10);
    *array_add(s->arena, t->dropped, t->n_dropped) = *c;
    *c = t->columns[--t->n_columns];
}

static void take_index(parser *p)
{
    static const char *const ends[] = {")", NULL};
    scanner *s = &p->in;
    catalog_index x = {.name = take_name(p, NULL)};
    accept(s, "ON");
    take_name(p, NULL);
    accept(s, "(");
    if (accept(s, "(")) {
        x.local_key = take_until(s, ends);
        accept(s, ") ,");
    }
    x.target = take_until(s, ends);
    accept(s, ")");
    if (accept(s, "USING")) {
        option class_name = {"class_name", take(s)};
        options given = accept(s, "WITH OPTIONS =") ? take_map(s) : (options){0};
        option *all = (option *)given.p;
        *array_add(s->arena, all, given.n) = class_name;
        x.options = (options){given.n, all};
    }
    *array_add(s->arena, p->table->indexes, p->table->n_indexes) = x;
}

/* The rest of a COMMENT ON or SECURITY LABEL ON for the table, one of its types or their parts. */
static void take_annotation(parser *p, const char *kind)
{
    scanner *s = &p->in;
    bool of_type = accept(s, "TYPE") || accept(s, "FIELD");
    bool of_table = !of_type && (accept(s, "TABLE") || accept(s, "COLUMN"));
    const char *keyspace, *name = take_name(p, &keyspace);
    const char *part = accept(s, ".") ? take(s) : NULL;
    catalog_entry *e = of_type    ? catalog_find(p->catalog, CASSANDRA_TYPE, keyspace, name)
                       : of_table ? p->table
                                  : NULL;
    if (!e || !accept(s, "IS") || peek(s) != '\'') {
        refuse(p, p->table);
        return;
    }
    *array_add(s->arena, e->annotations, e->n_annotations) =
        (catalog_annotation){kind, part, take(s)};
}

static void take_statement(parser *p)
{
    scanner *s = &p->in;
    if (accept(s, "CREATE TYPE")) {
        take_columns(p, take_entry(p, CASSANDRA_TYPE));
    } else if (!p->table && accept(s, "CREATE TABLE")) {
        take_columns(p, p->table = take_entry(p, CASSANDRA_TABLE));
        take_options(p);
    } else if (!p->table && accept(s, "CREATE MATERIALIZED VIEW")) {
        take_view(p);
    } else if (p->table && accept(s, "ALTER TABLE")) {
        take_alter(p);
    } else if (p->table && (accept(s, "CREATE INDEX") || accept(s, "CREATE CUSTOM INDEX"))) {
        take_index(p);
    } else if (p->table && accept(s, "COMMENT ON")) {
        take_annotation(p, "COMMENT");
    } else if (p->table && accept(s, "SECURITY LABEL ON")) {
        take_annotation(p, "SECURITY LABEL");
    } else if (p->table && accept(s, "CREATE")) {
        catalog_note(p->catalog, p->table, "a CREATE %s in its schema.cql is left out", take(s));
        take_until(s, (const char *const[]){";", NULL});
    } else if (!accept(s, ";") && !accept(s, "*/")) {
        if (p->table) /* before it there may be a warning */
            refuse(p, p->table);
        take(s);
    }
}

catalog_entry *catalog_read_cql(catalog *c, const cassandra_file *folder)
{
    bytes text;
    const char *path = arena_printf(c->arena, "%s/schema.cql", folder->folder);
    err_info why;
    int r = env_read_file(c->env, path, SCHEMA_BYTES_MAX, c->arena, &text, &why);
    if (r == ERR_IO)
        c->unreadable = why;
    if (r < 0)
        return NULL;
    const char *start = arena_str(c->arena, text);
    parser p = {{c->arena, start}, c, folder, start};
    while (peek(&p.in))
        take_statement(&p);
    if (p.table && p.in.at < start + text.n) /* a NUL */
        refuse(&p, p.table);
    if (p.table)
        p.table->complete = true;
    return p.table;
}
