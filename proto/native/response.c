/* Writing responses. */
#include <arpa/inet.h>

#include "base/must.h"
#include "base/unicode.h"
#include "proto/native/native.h"

/* Drivers close the connection when a [string] is not UTF-8. */
void native_put_string(buf *out, bytes s)
{
    size_t max = s.n < UINT16_MAX / 3 ? 3 * s.n : UINT16_MAX;
    uint8_t *at = buf_reserve(out, 2 + max);
    size_t n = unicode_fit(at + 2, max, s);
    put_be16(at, (uint16_t)n);
    out->n += 2 + n;
}

static void native_put_text(buf *out, const char *s)
{
    native_put_string(out, bytes_str(s ? s : ""));
}

/* Names in metadata were validated with the statement, and every result may carry them. */
static void put_name(buf *out, const char *s)
{
    bytes name = bytes_str(s ? s : "");
    if (name.n > UINT16_MAX)
        native_put_string(out, name);
    else
        native_put_short_bytes(out, name);
}

void native_put_long_string(buf *out, bytes s)
{
    buf_be32(out, (uint32_t)s.n);
    buf_bytes(out, s);
}

void native_put_bytes(buf *out, bytes v)
{
    buf_be32(out, v.p ? (uint32_t)v.n : (uint32_t)-1);
    buf_bytes(out, v);
}

void native_put_short_bytes(buf *out, bytes v)
{
    size_t n = v.n > UINT16_MAX ? UINT16_MAX : v.n;
    buf_be16(out, (uint16_t)n);
    buf_put(out, v.p, n);
}

void native_put_string_list(buf *out, unsigned n, const char *const *list)
{
    n = n > UINT16_MAX ? UINT16_MAX : n;
    buf_be16(out, (uint16_t)n);
    for (unsigned i = 0; i < n; i++)
        native_put_text(out, list[i]);
}

void native_put_inet(buf *out, const char *ip, uint16_t port)
{
    uint8_t raw[16];
    size_t n = inet_pton(AF_INET, ip, raw) == 1 ? 4 : inet_pton(AF_INET6, ip, raw) == 1 ? 16 : 0;
    buf_u8(out, (uint8_t)n);
    buf_put(out, raw, n);
    buf_be32(out, port);
}

/* ---- types ---- */

static uint16_t type_id(const type *t)
{
    static const uint16_t ids[] = {
#define X(kind, cql, class_name, id, size) [kind] = id,
        TYPE_KINDS(X)
#undef X
    };
    return ids[t->kind];
}

/* Types that a version does not know by number go by class name. */
static bool by_class_name(int version, const type *t)
{
    switch (t->kind) {
    case TYPE_DATE:
    case TYPE_TIME:
    case TYPE_SMALLINT:
    case TYPE_TINYINT:
        return version < 4;
    case TYPE_DURATION:
        return version < 5;
    case TYPE_VECTOR:
    case TYPE_EMPTY:
    case TYPE_COMPOSITE:
    case TYPE_CUSTOM:
        return true;
    default:
        return false;
    }
}

static void put_class_name(buf *out, const type *t)
{
    arena a;
    arena_init(&a, 256);
    buf_be16(out, 0);
    native_put_text(out, type_client_class_name(&a, t));
    arena_done(&a);
}

void native_put_type(buf *out, int version, const type *t)
{
    if (by_class_name(version, t)) {
        put_class_name(out, t);
        return;
    }
    buf_be16(out, type_id(t));
    if (t->kind == TYPE_UDT) {
        native_put_text(out, t->keyspace);
        native_put_text(out, t->name);
    }
    if (t->kind == TYPE_UDT || t->kind == TYPE_TUPLE)
        buf_be16(out, t->n_args);
    for (unsigned i = 0; i < t->n_args; i++) {
        if (t->kind == TYPE_UDT)
            native_put_text(out, t->fields[i]);
        native_put_type(out, version, t->args[i]);
    }
}

/* ---- metadata ---- */

enum { M_GLOBAL = 1, M_MORE = 2, M_NONE = 4, M_CHANGED = 8 };

static bool same_text(const char *a, const char *b)
{
    return a == b || strcmp(a, b) == 0;
}

static bool is_one_table(unsigned n, const column_spec *c)
{
    for (unsigned i = 1; i < n; i++)
        if (!same_text(c[i].keyspace, c[0].keyspace) || !same_text(c[i].table, c[0].table))
            return false;
    return n > 0;
}

static void native_put_columns(buf *out, int version, unsigned n, const column_spec *c, bool global)
{
    if (global) {
        put_name(out, c->keyspace);
        put_name(out, c->table);
    }
    for (unsigned i = 0; i < n; i++) {
        if (!global) {
            put_name(out, c[i].keyspace);
            put_name(out, c[i].table);
        }
        put_name(out, c[i].name);
        native_put_type(out, version, c[i].type);
    }
}

static void native_put_metadata(buf *out, int version, const native_rows *rows)
{
    bool skip = rows->skip_metadata, more = rows->paging_state.p, changed = rows->new_metadata_id.p;
    bool global = !skip && is_one_table(rows->n_columns, rows->columns);
    buf_be32(out, (uint32_t)((global ? M_GLOBAL : 0) | (more ? M_MORE : 0) | (skip ? M_NONE : 0) |
                             (changed ? M_CHANGED : 0)));
    buf_be32(out, rows->n_columns);
    if (more)
        native_put_bytes(out, rows->paging_state);
    if (changed)
        native_put_short_bytes(out, rows->new_metadata_id);
    if (!skip)
        native_put_columns(out, version, rows->n_columns, rows->columns, global);
}

void native_put_rows(buf *out, int version, const native_rows *rows)
{
    must(rows->n_columns && (rows->values || !rows->n_rows));
    buf_be32(out, RESULT_KIND_ROWS);
    native_put_metadata(out, version, rows);
    buf_be32(out, (uint32_t)rows->n_rows);
    size_t n = rows->n_rows * rows->n_columns;
    for (size_t i = 0; i < n; i++)
        native_put_bytes(out, rows->values[i]);
}

void native_put_prepared(buf *out, int version, const native_prepared *p)
{
    must(p->id.n && p->n_key <= p->n_markers);
    bool global = is_one_table(p->n_markers, p->markers);
    buf_be32(out, RESULT_KIND_PREPARED);
    native_put_short_bytes(out, p->id);
    if (version >= 5)
        native_put_short_bytes(out, p->metadata_id);
    buf_be32(out, global ? M_GLOBAL : 0);
    buf_be32(out, p->n_markers);
    if (version >= 4) {
        buf_be32(out, p->n_key);
        for (unsigned i = 0; i < p->n_key; i++)
            buf_be16(out, p->key_indexes[i]);
    }
    native_put_columns(out, version, p->n_markers, p->markers, global);
    native_rows none = {p->n_columns, p->columns, .skip_metadata = p->n_columns == 0};
    native_put_metadata(out, version, &none);
}

/* Appends the name of a function's argument type as a protocol string, with frozen<> around a
 * tuple. A signature omits that, but drivers look the function up in system_schema by these names,
 * so they must have it as they do there. */
static void put_argument_type(buf *out, bytes name)
{
    const bool tuple = name.n > 6 && memcmp(name.p, "tuple<", 6) == 0;
    buf text = {0};
    buf_printf(&text, tuple ? "frozen<%.*s>" : "%.*s", (int)name.n, (const char *)name.p);
    native_put_string(out, buf_view(&text));
    buf_done(&text);
}

/* "plus(int, map<text, int>)": the name, then the types as a list. */
static void put_signature(buf *out, const char *text)
{
    const char *at = strchrnul(text, '(');
    native_put_string(out, bytes_of(text, (size_t)(at - text)));
    size_t count_at = out->n;
    unsigned n = 0, depth = 0;
    buf_be16(out, 0);
    for (const char *from = *at ? ++at : at; *at; at++) {
        bool last = *at == ')' && !depth && !at[1];
        depth += (*at == '<') - (*at == '>');
        if (!last && (*at != ',' || depth))
            continue;
        if (at > from)
            put_argument_type(out, bytes_of(from, (size_t)(at - from))), n++;
        from = at + 2;
    }
    put_be16(out->p + count_at, (uint16_t)n);
}

void native_put_schema_change(buf *out, const char *change, const char *target,
                              const char *keyspace, const char *name)
{
    native_put_text(out, change);
    native_put_text(out, target);
    native_put_text(out, keyspace);
    if (strcmp(target, "FUNCTION") == 0 || strcmp(target, "AGGREGATE") == 0)
        put_signature(out, name);
    else if (strcmp(target, "KEYSPACE") != 0)
        native_put_text(out, name);
}

/* ---- errors and options ---- */

/* Failures came with v4; before, they were timeouts. */
static int code_for(int version, int code)
{
    if (version < 4 && code == ERR_READ_FAILURE)
        return ERR_READ_TIMEOUT;
    if (version < 4 && code == ERR_WRITE_FAILURE)
        return ERR_WRITE_TIMEOUT;
    if (version < 4 && code == ERR_FUNCTION_FAILURE)
        return ERR_INVALID;
    return code;
}

/* How many replicas have failed; since v5 also which, and why. */
static void put_failures(buf *out, int version, const err_info *e)
{
    buf_be32(out, version >= 5 ? e->n_failed : (uint32_t)e->failures);
    for (unsigned i = 0; version >= 5 && i < e->n_failed; i++) {
        buf_u8(out, e->failed[i].address_bytes);
        buf_put(out, e->failed[i].address, e->failed[i].address_bytes);
        buf_be16(out, e->failed[i].reason);
    }
}

static void put_write_type(buf *out, int version, int code, const err_info *e)
{
    const char *type = e->write_type ? e->write_type : "SIMPLE";
    native_put_text(out, type);
    if (version >= 5 && code == ERR_WRITE_TIMEOUT && !strcmp(type, "CAS"))
        buf_be16(out, e->contentions);
}

static void put_error_numbers(buf *out, int version, int code, const err_info *e)
{
    buf_be16(out, (uint16_t)e->consistency);
    if (code == ERR_UNAVAILABLE) {
        buf_be32(out, (uint32_t)e->required);
        buf_be32(out, (uint32_t)e->alive);
        return;
    }
    buf_be32(out, (uint32_t)e->received);
    buf_be32(out, (uint32_t)e->block_for);
    if (code == ERR_READ_FAILURE || code == ERR_WRITE_FAILURE)
        put_failures(out, version, e);
    if (code == ERR_READ_TIMEOUT || code == ERR_READ_FAILURE)
        buf_u8(out, e->data_present);
    else
        put_write_type(out, version, code, e);
}

void native_put_error(buf *out, int version, const err_info *e)
{
    int code = code_for(version, e->code);
    buf_be32(out, err_cql_code(code));
    native_put_text(out, e->text);
    switch (code) {
    case ERR_UNAVAILABLE:
    case ERR_WRITE_TIMEOUT:
    case ERR_READ_TIMEOUT:
    case ERR_WRITE_FAILURE:
    case ERR_READ_FAILURE:
        put_error_numbers(out, version, code, e);
        break;
    case ERR_EXISTS:
        native_put_text(out, e->keyspace);
        native_put_text(out, e->table);
        break;
    case ERR_FUNCTION_FAILURE:
        native_put_text(out, e->keyspace);
        native_put_text(out, e->table);
        native_put_string_list(out, 1, &e->argument_type);
        break;
    case ERR_UNPREPARED:
        native_put_short_bytes(out, bytes_of(e->statement_id, e->statement_id_bytes));
        break;
    default:
        break;
    }
}

void native_put_rate_limit_error(buf *out, const err_info *e)
{
    buf_be32(out, 61440); /* as SUPPORTED announces it */
    native_put_text(out, e->text);
    buf_u8(out, e->write_type != NULL);
    buf_u8(out, 1); /* rejected by the coordinator */
}

void native_put_supported(buf *out, const char *cql_version, bool rate_limit_error)
{
    static const char *const compressions[] = {"snappy", "lz4"};
    static const char *const versions[] = {"3/v3", "4/v4", "5/v5"};
    buf_be16(out, 3 + rate_limit_error);
    native_put_text(out, "COMPRESSION");
    native_put_string_list(out, 2, compressions);
    native_put_text(out, "CQL_VERSION");
    /* The Python driver takes the first, and refuses to ask for one that is not listed. */
    native_put_string_list(out, 2, (const char *[]){cql_version, "3.4.6"});
    native_put_text(out, "PROTOCOL_VERSIONS");
    native_put_string_list(out, 3, versions);
    if (!rate_limit_error)
        return;
    native_put_text(out, NATIVE_RATE_LIMIT_OPTION);
    native_put_string_list(out, 1, (const char *[]){"ERROR_CODE=61440"});
}
