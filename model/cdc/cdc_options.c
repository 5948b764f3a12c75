/* cdc_options.c: see cdc_options.h. */
#include "model/cdc/cdc_options.h"

#include <strings.h>

#include "model/schema/options/option_values.h"

enum { KEYS = 5, DEFAULT_TTL_S = 86400 };

/* ---- the map ---- */

static bool parse_boolean(const char *text, bool *ret)
{
    *ret = option_is_true(text) || !strcmp(text, "1");
    return *ret || option_is_boolean(text) || !strcmp(text, "0");
}

/* Returns NULL, or for an invalid value a description of the valid ones. */
static const char *parse_value(const option *o, cdc_options *to)
{
    int64_t ttl_s;
    if (!strcasecmp(o->name, "enabled"))
        return parse_boolean(o->value, &to->enabled) ? NULL : "true or false";
    if (!strcasecmp(o->name, "postimage"))
        return parse_boolean(o->value, &to->postimage) ? NULL : "true or false";
    if (!strcasecmp(o->name, "preimage")) {
        to->preimage = to->full_preimage = !strcasecmp(o->value, "full");
        return to->preimage || parse_boolean(o->value, &to->preimage) ? NULL
                                                                      : "true, false or 'full'";
    }
    if (!strcasecmp(o->name, "delta")) {
        to->keys_only = !strcasecmp(o->value, "keys");
        return to->keys_only || !strcasecmp(o->value, "full") ? NULL : "'full' or 'keys'";
    }
    if (!option_digits(o->value, MAX_TTL_S, &ttl_s))
        return "a number of seconds from 0 to 630720000";
    to->ttl_s = (int32_t)ttl_s;
    return NULL;
}

static bool is_key(const char *name)
{
    static const char *const keys[KEYS] = {"delta", "enabled", "postimage", "preimage", "ttl"};
    for (unsigned i = 0; i < KEYS; i++)
        if (!strcasecmp(name, keys[i]))
            return true;
    return false;
}

int cdc_options_parse(options map, cdc_options *to, err_info *err)
{
    cdc_options parsed = {.ttl_s = DEFAULT_TTL_S, .log_id = to->log_id};
    for (unsigned i = 0; i < map.n; i++) {
        const option *o = &map.p[i];
        if (!is_key(o->name))
            return err_set(err, ERR_CONFIG,
                           "Invalid CDC option '%s': the options are enabled, preimage, postimage, "
                           "delta and ttl",
                           o->name);
        const char *expected = parse_value(o, &parsed);
        if (expected)
            return err_set(err, ERR_CONFIG, "Invalid value '%s' for CDC option '%s': expected %s",
                           o->value, o->name, expected);
    }
    *to = parsed;
    return 0;
}

static const char *boolean_text(bool on)
{
    return on ? "true" : "false";
}

options cdc_options_map(const cdc_options *o, arena *a)
{
    option_list l = option_list_new(a, KEYS);
    option_put(&l, "delta", o->keys_only ? "keys" : "full");
    option_put(&l, "enabled", boolean_text(o->enabled));
    option_put(&l, "postimage", boolean_text(o->postimage));
    option_put(&l, "preimage", o->full_preimage ? "full" : boolean_text(o->preimage));
    option_put(&l, "ttl", arena_printf(a, "%d", o->ttl_s));
    return (options){l.n, l.p};
}

/* ---- the stored form ---- */

static void put_count(buf *out, size_t n)
{
    buf_be32(out, __builtin_bswap32((uint32_t)n));
}

static uint32_t read_count(reader *in)
{
    return __builtin_bswap32(rd_be32(in));
}

/* ScyllaDB's layout, which its Java library reads. */
static bytes encode_map(options map, arena *a)
{
    buf out = {0};
    put_count(&out, map.n);
    for (unsigned i = 0; i < 2 * map.n; i++) {
        const char *text = i % 2 ? map.p[i / 2].value : map.p[i / 2].name;
        put_count(&out, strlen(text));
        buf_str(&out, text);
    }
    return buf_finish(&out, a);
}

static bool decode_map(bytes value, arena *a, cdc_options *to)
{
    option pairs[KEYS];
    reader in = reader_of(value);
    if (read_count(&in) != KEYS)
        return false;
    for (unsigned i = 0; i < KEYS; i++) {
        pairs[i].name = arena_str(a, rd_take(&in, read_count(&in)));
        pairs[i].value = arena_str(a, rd_take(&in, read_count(&in)));
    }
    return !in.bad && cdc_options_parse((options){KEYS, pairs}, to, NULL) == 0;
}

/* Begins with a zero byte, so that it cannot be mistaken for an extension that holds text. */
static bytes encode_id(const uuid *id, arena *a)
{
    return arena_join(a, BYTES_LIT("\0"), uuid_bytes(id));
}

unsigned cdc_extensions_encode(const cdc_options *o, arena *a,
                               cdc_extension ret[CDC_EXTENSIONS_MAX])
{
    if (o->is_log) {
        ret[0] = (cdc_extension){BYTES_LIT("cdc_base"), encode_id(&o->base_id, a)};
        return 1;
    }
    if (!o->enabled)
        return 0;
    ret[0] = (cdc_extension){BYTES_LIT("cdc"), encode_map(cdc_options_map(o, a), a)};
    ret[1] = (cdc_extension){BYTES_LIT("cdc_log"), encode_id(&o->log_id, a)};
    return 2;
}

bool cdc_extension_decode(cdc_extension e, arena *a, cdc_options *to)
{
    if (bytes_eq_str(e.name, "cdc"))
        return decode_map(e.value, a, to);
    bool of_log = bytes_eq_str(e.name, "cdc_base");
    if ((!of_log && !bytes_eq_str(e.name, "cdc_log")) || e.value.n != 1 + sizeof(uuid) ||
        e.value.p[0])
        return false;
    memcpy(of_log ? &to->base_id : &to->log_id, e.value.p + 1, sizeof(uuid));
    to->is_log |= of_log;
    return true;
}
