/* type_name.c: a type's names: CQL ("frozen<list<int>>") and class. */
#include "base/buf.h"
#include "base/hex.h"
#include "base/text.h"
#include "model/type/type.h"
#include "model/type/type_internal.h"

/* Words that mean another type without quotes. */
static const char TYPE_WORDS[] =
    " ascii bigint blob boolean counter date decimal double duration empty float inet int list map"
    " set smallint text time timestamp timeuuid tinyint tuple uuid varchar varint ";

/* Words that are no name of a type in a statement without quotes. */
static const char RESERVED_WORDS[] =
    " add allow alter and apply asc authorize batch begin bitstring by byte columnfamily complex"
    " create delete desc describe drop entries enum execute false from frozen full grant if in "
    "index"
    " infinity insert interval into is keyspace limit macaddr materialized modify nan norecursive"
    " not null of on or order primary rename revoke schema select table to token true truncate"
    " unlogged update use using view where with ";

static bool is_among(const char *word, const char *words)
{
    size_t n = strlen(word);
    for (const char *at = words; (at = strstr(at, word)); at++)
        if (at[-1] == ' ' && at[n] == ' ')
            return true;
    return false;
}

static void put_identifier(buf *b, const char *s, bool quote_reserved)
{
    size_t plain = strspn(s, "abcdefghijklmnopqrstuvwxyz0123456789_");
    if (*s >= 'a' && !s[plain] && !is_among(s, TYPE_WORDS) &&
        !(quote_reserved && is_among(s, RESERVED_WORDS)))
        buf_str(b, s);
    else
        text_put_quoted(b, bytes_str(s), '"');
}

static void put_class(buf *b, const type *t, bool in_frozen, bool for_clients);

static void put_cql(buf *b, const type *t, bool quote_reserved)
{
    if (t->kind == TYPE_CUSTOM || t->kind == TYPE_COMPOSITE) {
        buf_u8(b, '\'');
        put_class(b, t, false, false);
        buf_u8(b, '\'');
        return;
    }
    bool frozen = t->frozen || t->kind == TYPE_TUPLE;
    if (frozen)
        buf_str(b, "frozen<");
    if (t->kind == TYPE_UDT)
        put_identifier(b, t->name, quote_reserved);
    else
        buf_str(b, type_infos[t->kind].cql);
    if (t->kind != TYPE_UDT && t->n_args) {
        for (unsigned i = 0; i < t->n_args; i++) {
            buf_str(b, i ? ", " : "<");
            put_cql(b, t->args[i], quote_reserved);
        }
        if (t->dimension)
            buf_printf(b, ", %u", t->dimension);
        buf_u8(b, '>');
    }
    if (frozen)
        buf_u8(b, '>');
}

/* Whether the parts of t are written without FrozenType(...). Cassandra marks nothing inside a
 * frozen type or a tuple. Stored names must not change: they mark the fields of a tuple, and the
 * marking starts again inside a vector. */
static bool implies_frozen(const type *t, bool in_frozen, bool for_clients)
{
    if (for_clients)
        return in_frozen || t->frozen || t->kind == TYPE_TUPLE;
    return (in_frozen || t->frozen) && t->kind != TYPE_VECTOR;
}

/* Appends the class name of t. in_frozen: an enclosing type implies that t is frozen. */
static void put_class(buf *b, const type *t, bool in_frozen, bool for_clients)
{
    if (t->kind == TYPE_CUSTOM) {
        buf_str(b, t->name);
        return;
    }
    bool mark = t->frozen && !in_frozen;
    if (mark)
        buf_str(b, MARSHAL "FrozenType(");
    buf_str(b, MARSHAL);
    buf_str(b, type_infos[t->kind].class_name);
    if (t->kind == TYPE_UDT) {
        buf_printf(b, "(%s,", t->keyspace);
        hex_put(b, "", bytes_str(t->name));
    }
    for (unsigned i = 0; i < t->n_args; i++) {
        buf_u8(b, i || t->kind == TYPE_UDT ? ',' : '(');
        if (t->kind == TYPE_UDT) {
            hex_put(b, "", bytes_str(t->fields[i]));
            buf_u8(b, ':');
        }
        put_class(b, t->args[i], implies_frozen(t, in_frozen, for_clients), for_clients);
    }
    if (t->dimension)
        buf_printf(b, " , %u", t->dimension);
    if (t->n_args || t->kind == TYPE_UDT)
        buf_u8(b, ')');
    if (mark)
        buf_u8(b, ')');
}

const char *type_cql_name(arena *a, const type *t)
{
    if (type_is_native(t->kind))
        return type_infos[t->kind].cql;
    buf b = {0};
    put_cql(&b, t, true);
    return buf_finish_str(&b, a);
}

const char *type_signature_name(arena *a, const type *t)
{
    buf b = {0};
    put_cql(&b, t, false);
    return buf_finish_str(&b, a);
}

const char *type_class_name(arena *a, const type *t)
{
    buf b = {0};
    put_class(&b, t, false, false);
    return buf_finish_str(&b, a);
}

const char *type_client_class_name(arena *a, const type *t)
{
    buf b = {0};
    put_class(&b, t, false, true);
    return buf_finish_str(&b, a);
}
