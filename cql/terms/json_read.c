#include "cql/terms/json.h"

#include <ctype.h>
#include <errno.h>

#include "base/unicode.h"
#include "cql/terms/types.h"

typedef struct json {
    reader r;
    arena *a;
    err_info *err;
    unsigned depth;
    const request *rq; /* or NULL */
    pace *pace;
} json;

static int co_fn json_step(json *j, size_t size)
{
    return j->rq ? pace_check(j->pace, j->rq, size) : 0;
}

static int json_malformed(json *j)
{
    j->r.bad = true;
    return err_set(j->err, ERR_INVALID, "malformed JSON %zu bytes before the end", rd_left(&j->r));
}

static bool is_blank(uint8_t ch)
{
    return ch == ' ' || ch == '\n' || ch == '\t' || ch == '\r';
}

static int json_peek(json *j)
{
    while (j->r.p < j->r.end && is_blank(*j->r.p))
        j->r.p++;
    return j->r.p < j->r.end ? *j->r.p : -1;
}

static bool json_take(json *j, int ch)
{
    if (json_peek(j) != ch)
        return false;
    j->r.p++;
    return true;
}

/* ---- strings ---- */

static bool take_hex(json *j, uint32_t *ret)
{
    bytes h = rd_take(&j->r, 4);
    *ret = 0;
    for (size_t i = 0; i < h.n; i++) {
        if (!isxdigit(h.p[i]))
            return false;
        *ret = *ret << 4 | (uint32_t)(h.p[i] <= '9' ? h.p[i] - '0' : (h.p[i] | 0x20) - 'a' + 10);
    }
    return h.p != NULL;
}

static bool take_escape(json *j, buf *b)
{
    static const char names[] = "\"\\/bfnrt", means[] = "\"\\/\b\f\n\r\t";
    uint32_t c, low;
    uint8_t ch = rd_u8(&j->r);
    const char *at = ch ? strchr(names, ch) : NULL;
    if (at) {
        buf_u8(b, (uint8_t)means[at - names]);
        return true;
    }
    if (ch != 'u' || !take_hex(j, &c))
        return false;
    if (c >= 0xd800 && c < 0xdc00) { /* a pair */
        if (rd_u8(&j->r) != '\\' || rd_u8(&j->r) != 'u' || !take_hex(j, &low) || low < 0xdc00 ||
            low >= 0xe000)
            return false;
        c = 0x10000 + ((c - 0xd800) << 10) + (low - 0xdc00);
    } else if (c >= 0xdc00 && c < 0xe000) {
        return false;
    }
    unicode_put(b, c);
    return true;
}

/* Up to a quote, an escape or the end. */
static bytes co_fn take_plain(json *j)
{
    const uint8_t *from = j->r.p, *p = from;
    while (p < j->r.end && *p != '"' && *p != '\\')
        if ((size_t)(++p - from) % PACE_INTERVAL_BYTES == 0)
            pace_yield(j->pace, PACE_INTERVAL_BYTES);
    j->r.p = p;
    return bytes_of(from, (size_t)(p - from));
}

/* A string without escapes stays in the text. */
static int co_fn take_string(json *j, bytes *ret)
{
    buf b = {0};
    bool good = json_take(j, '"');
    for (*ret = BYTES_EMPTY; good;) {
        *ret = take_plain(j);
        const uint8_t end = rd_u8(&j->r);
        if (end == '"' && !b.n)
            return 0;
        buf_bytes(&b, *ret);
        if (end == '"')
            break;
        good = end == '\\' && take_escape(j, &b);
        pace_yield(j->pace, ret->n);
    }
    *ret = buf_finish(&b, j->a);
    return good ? 0 : json_malformed(j);
}

static bool is_of_word(uint8_t ch)
{
    return (ch >= '0' && ch <= '9') || ((ch | 0x20) >= 'a' && (ch | 0x20) <= 'z') || ch == '.' ||
           ch == '-' || ch == '+';
}

/* true, null, -1.5e3: up to what cannot belong to it. */
static bytes take_word(json *j)
{
    json_peek(j);
    const uint8_t *from = j->r.p, *p = from;
    while (p < j->r.end && is_of_word(*p))
        p++;
    j->r.p = p;
    return bytes_of(from, (size_t)(p - from));
}

static bool take_null(json *j)
{
    const uint8_t *from = j->r.p;
    if (json_peek(j) == 'n' && bytes_eq_str(take_word(j), "null"))
        return true;
    j->r.p = from;
    return false;
}

/* ---- what is not wanted yet ---- */

static int skip_value(json *j)
{
    bytes s;
    pace_yield(j->pace, 0);
    int open = json_peek(j);
    if (open == '"')
        return take_string(j, &s);
    if (open != '[' && open != '{')
        return take_word(j).n ? 0 : json_malformed(j);
    int close = open == '[' ? ']' : '}';
    if (++j->depth > JSON_DEPTH_MAX)
        return json_malformed(j);
    j->r.p++;
    for (unsigned i = 0; !json_take(j, close); i++) {
        if (i && !json_take(j, ','))
            return json_malformed(j);
        int r = open == '{' ? take_string(j, &s) : 0;
        if (r == 0 && open == '{' && !json_take(j, ':'))
            return json_malformed(j);
        if (r < 0 || (r = skip_value(j)) < 0)
            return r;
    }
    j->depth--;
    return 0;
}

/* Keys name columns and fields as CQL does: folded unless in quotes. */
static bytes fold_name(json *j, bytes key)
{
    if (key.n >= 2 && key.p[0] == '"' && key.p[key.n - 1] == '"')
        return bytes_of(key.p + 1, key.n - 2);
    uint8_t *p = arena_alloc(j->a, key.n + 1);
    for (size_t i = 0; i < key.n; i++)
        p[i] = key.p[i] >= 'A' && key.p[i] <= 'Z' ? key.p[i] | 0x20 : key.p[i];
    return bytes_of(p, key.n);
}

/* ---- values led by a type ---- */

static int json_read_value(json *j, const type *t, bytes *ret);

/* One value and nothing after it, from another text than j reads. */
static int co_fn read_whole(const json *outer, bytes text, const type *t, bytes *ret)
{
    json j = *outer;
    j.r = reader_of(text);
    int r = json_read_value(&j, t, ret);
    return r < 0 || json_peek(&j) < 0 ? r : json_malformed(&j);
}

static int json_from_text(json *j, const type *t, bytes text, bytes *ret)
{
    int r;
    if (t->kind == TYPE_TEXT || t->kind == TYPE_ASCII) {
        *ret = arena_copy(j->a, text);
    } else if (t->kind == TYPE_BLOB || t->kind == TYPE_CUSTOM) {
        if (text.n < 2 || text.p[0] != '0' || text.p[1] != 'x')
            return err_set(j->err, ERR_INVALID,
                           "String representation of blob is missing 0x prefix: %.*s", (int)text.n,
                           text.p);
        r = type_from_text(j->a, type_native(TYPE_BLOB), bytes_of(text.p + 2, text.n - 2), ret,
                           j->err);
        if (r < 0)
            return r;
    } else if (t->kind == TYPE_VARINT && !text.n) {
        return err_set(j->err, ERR_INVALID,
                       "Value '' is not a valid representation of a varint value");
    } else {
        const type *as = t->kind == TYPE_COUNTER ? type_native(TYPE_BIGINT) : t;
        if ((r = type_from_text(j->a, as, text, ret, j->err)) < 0)
            return r;
    }
    r = type_validate(t, *ret, j->err);
    return r < 0 ? r : json_step(j, text.n);
}

/* What Java makes of a word: messages name it. */
static const char *java_type(json *j, bytes word)
{
    if (!isdigit(word.p[0]) && word.p[0] != '-')
        return "Boolean";
    for (size_t i = 0; i < word.n; i++)
        if (strchr(".eE", word.p[i]))
            return "Double";
    errno = 0;
    long long v = strtoll(arena_str(j->a, word), NULL, 10);
    return errno ? "BigInteger" : v == (int32_t)v ? "Integer" : "Long";
}

static int wrong_word(json *j, const char *wanted, bytes word)
{
    return err_set(j->err, ERR_INVALID, "Expected %s, but got a %s: %.*s", wanted,
                   java_type(j, word), (int)word.n, word.p);
}

static int read_native(json *j, const type *t, bytes *ret)
{
    bytes text;
    if (json_peek(j) == '"') {
        int r = take_string(j, &text);
        return r < 0 ? r : json_from_text(j, t, text, ret);
    }
    text = take_word(j);
    if (!text.n)
        return json_malformed(j);
    bool number = text.p[0] == '-' || isdigit(text.p[0]);
    if (!number && !bytes_eq_str(text, "true") && !bytes_eq_str(text, "false"))
        return json_malformed(j);
    bool is_text = t->kind == TYPE_TEXT || t->kind == TYPE_ASCII || t->kind == TYPE_BLOB ||
                   t->kind == TYPE_UUID || t->kind == TYPE_TIMEUUID || t->kind == TYPE_INET ||
                   t->kind == TYPE_DATE || t->kind == TYPE_TIME || t->kind == TYPE_DURATION;
    bool is_boolean = t->kind == TYPE_BOOLEAN;
    if (is_text || is_boolean == number)
        return wrong_word(j,
                          t->kind == TYPE_TEXT
                              ? "a UTF-8 string"
                              : arena_printf(j->a, "a %s value", type_cql_name(j->a, t)),
                          text);
    int r = json_from_text(j, t, text, ret);
    if (r < 0 && (t->kind == TYPE_INT || t->kind == TYPE_BIGINT))
        return wrong_word(j, t->kind == TYPE_INT ? "an int value" : "a bigint value", text);
    return r;
}

typedef struct items {
    bytes *p;
    unsigned n;
} items;

static void add_item(json *j, items *x, bytes v)
{
    x->p = arena_grow(j->a, x->p, x->n, sizeof v);
    x->p[x->n++] = v;
}

static int wrong_kind(json *j, const type *t)
{
    const char *wanted = t->kind == TYPE_MAP || t->kind == TYPE_UDT ? "a map" : "a list";
    int next = json_peek(j);
    if (next >= 0 && !strchr("[{\"", next)) {
        bytes word = take_word(j);
        return word.n ? wrong_word(j, wanted, word) : json_malformed(j);
    }
    return err_set(j->err, ERR_INVALID, "Expected %s, but got something else", wanted);
}

/* Shows the list that began at `start` as Java does: without quotes, with a blank after a comma. */
static int wrong_size(json *j, const type *vector, unsigned n, const uint8_t *start)
{
    char shown[200];
    size_t used = 0;
    for (const uint8_t *p = start; p < j->r.p && used + 2 < sizeof shown; p++) {
        if (*p != '"' && !isspace(*p) && *p < 0x80)
            shown[used++] = (char)*p;
        if (*p == ',')
            shown[used++] = ' ';
    }
    return err_set(j->err, ERR_INVALID, "List had incorrect size: expected %u but given %u; %.*s",
                   vector->dimension, n, (int)used, shown);
}

static int read_array(json *j, const type *t, bytes *ret)
{
    items x = {0};
    const uint8_t *start = j->r.p;
    if (!json_take(j, '['))
        return wrong_kind(j, t);
    while (!json_take(j, ']')) {
        bytes v;
        bool tuple = t->kind == TYPE_TUPLE;
        if (x.n && !json_take(j, ','))
            return json_malformed(j);
        if (tuple && x.n == t->n_args)
            return err_set(j->err, ERR_INVALID, "Tuple contains extra items (expected %u)",
                           t->n_args);
        int r = json_read_value(j, t->args[tuple ? x.n : 0], &v);
        if (r < 0)
            return r;
        if (!v.p && !tuple)
            return err_set(j->err, ERR_INVALID, "Invalid null element in %s",
                           t->kind == TYPE_SET ? "set" : "list");
        if (t->kind == TYPE_VECTOR && !elements_fit_vector(t, v))
            return term_refuse_null_in_vector(j->err);
        add_item(j, &x, v);
    }
    if (t->kind == TYPE_TUPLE && x.n < t->n_args)
        return err_set(j->err, ERR_INVALID, "Tuple contains too few items (expected %u, got %u)",
                       t->n_args, x.n);
    if (t->kind == TYPE_VECTOR && x.n != t->dimension)
        return wrong_size(j, t, x.n, start);
    *ret = term_collection(j->a, t, x.p, x.n);
    return 0;
}

/* A key is a string; of other types it holds the key's own JSON or text. */
static int json_read_key(json *j, const type *t, bytes *ret)
{
    bytes text;
    int r = take_string(j, &text);
    if (r < 0)
        return r;
    if (type_has_elements(t))
        return read_whole(j, text, t, ret);
    return json_from_text(j, t, text, ret);
}

static int json_read_map(json *j, const type *t, bytes *ret)
{
    items x = {0};
    if (!json_take(j, '{'))
        return wrong_kind(j, t);
    while (!json_take(j, '}')) {
        bytes k, v;
        if (x.n && !json_take(j, ','))
            return json_malformed(j);
        int r = json_read_key(j, t->args[0], &k);
        if (r == 0 && !json_take(j, ':'))
            r = json_malformed(j);
        if (r < 0 || (r = json_read_value(j, t->args[1], &v)) < 0)
            return r;
        if (!v.p)
            return err_set(j->err, ERR_INVALID, "Invalid null value in map");
        add_item(j, &x, k);
        add_item(j, &x, v);
    }
    *ret = term_collection(j->a, t, x.p, x.n);
    return 0;
}

static int read_udt(json *j, const type *t, bytes *ret)
{
    bytes *fields = arena_array(j->a, bytes, t->n_args + 1);
    if (!json_take(j, '{'))
        return wrong_kind(j, t);
    for (unsigned n = 0; !json_take(j, '}'); n++) {
        bytes key;
        if (n && !json_take(j, ','))
            return json_malformed(j);
        int r = take_string(j, &key);
        if (r < 0 || !json_take(j, ':'))
            return r < 0 ? r : json_malformed(j);
        key = fold_name(j, key);
        int i = type_find_field(t, key);
        if (i < 0)
            return err_set(j->err, ERR_INVALID,
                           "Unknown field '%.*s' in value of user defined type %s", (int)key.n,
                           key.p, t->name);
        if ((r = json_read_value(j, t->args[i], &fields[i])) < 0)
            return r;
    }
    *ret = elements_build(j->a, t, fields, t->n_args);
    return 0;
}

static int json_read_value(json *j, const type *t, bytes *ret)
{
    bytes text;
    *ret = BYTES_NULL;
    int r = json_step(j, t->n_args * sizeof(bytes));
    if (r < 0 || take_null(j))
        return r;
    if (!type_has_elements(t))
        return read_native(j, t, ret);
    if (json_peek(j) == '"') { /* JSON in a string */
        r = take_string(j, &text);
        return r < 0 ? r : read_whole(j, text, t, ret);
    }
    return t->kind == TYPE_MAP   ? json_read_map(j, t, ret)
           : t->kind == TYPE_UDT ? read_udt(j, t, ret)
                                 : read_array(j, t, ret);
}

int json_read(bytes text, const type *t, arena *a, bytes *ret, err_info *err)
{
    return read_whole(&(json){.a = a, .err = err, .pace = &(pace){0}}, text, t, ret);
}

int co_fn json_read_paced(const request *rq, bytes text, const type *t, bytes *ret)
{
    json j = {.a = rq->arena, .err = rq->err, .rq = rq, .pace = &(pace){0}};
    return read_whole(&j, text, t, ret);
}

/* ---- rows ---- */

static int not_a_map(bytes text, err_info *err)
{
    return err_set(err, ERR_INVALID, "Could not decode JSON string as a map (String was: %.*s)",
                   (int)(text.n < 200 ? text.n : 200), text.p);
}

static int json_read_column(json *j, const table *t, bytes key, bytes *values)
{
    const column *col = table_column(t, fold_name(j, key));
    char why[300];
    if (!col)
        return err_set(j->err, ERR_INVALID, "JSON values map contains unrecognized column: %.*s",
                       (int)key.n, key.p);
    int r = json_read_value(j, col->type, &values[col->ordinal]);
    if (r != ERR_INVALID || j->r.bad)
        return r;
    snprintf(why, sizeof why, "%.290s", j->err ? j->err->text : "");
    return err_set(j->err, r, "Error decoding JSON value for %s: %s", col->name, why);
}

static int co_fn read_columns(json *j, const table *t, bytes *values)
{
    if (!json_take(j, '{'))
        return json_malformed(j);
    for (unsigned i = 0; !json_take(j, '}'); i++) {
        bytes key;
        if ((i && !json_take(j, ',')) || take_string(j, &key) < 0 || !json_take(j, ':'))
            return json_malformed(j);
        int r = json_read_column(j, t, key, values);
        if (r < 0)
            return r;
    }
    return json_peek(j) < 0 ? 0 : json_malformed(j);
}

/* A fault in the syntax is reported first, wherever it is. */
int co_fn json_read_row(const request *rq, bytes text, const table *t, bytes *values)
{
    err_info *err = rq->err;
    json j = {.r = reader_of(text), .a = rq->arena, .err = err, .rq = rq, .pace = &(pace){0}};
    json whole = j, word = j;
    if (take_null(&word) && json_peek(&word) < 0)
        return err_set(err, ERR_INVALID, "Got null for INSERT JSON values");
    int r = read_columns(&j, t, values);
    if (r == ERR_INVALID && (j.r.bad || skip_value(&whole) < 0 || json_peek(&whole) >= 0))
        return not_a_map(text, err);
    return r;
}
