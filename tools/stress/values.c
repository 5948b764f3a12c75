/* values.c: see values.h. */
#include "tools/stress/values.h"

#include <sys/param.h>

#include "base/must.h"

/* The sizes of the pools. Both are far larger than a compressor's dictionary or window. */
enum { LETTERS_BYTES = 1 << 20, JSON_BYTES = 16 << 20 };
enum { TOKEN_BYTES = 24 };
#define TOKEN_ALPHABET "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"

/* The fields of an order. A letter after % stands for a random part: a digit, a hexadecimal digit,
 * a token, a word or a status. */
static const char *const FIELDS[] = {
    "\"customer_id\":\"5ca4bbc7%x%x%x%x%x%x\"",
    "\"created_at\":\"2026-0%d-1%dT1%d:00:00Z\"",
    "\"status\":\"%s\"",
    ("\"shipping_address\":{\"street\":\"%d%d %w Avenue\","
     "\"city\":\"%w\",\"postal_code\":\"%d%d%d00\"}"),
    "\"payment\":{\"method\":\"credit_card\",\"state\":\"%s\",\"reference\":\"%t\"}",
    "\"total_amount\":%d%d.99",
    "\"product\":{\"name\":\"%w %w\",\"category\":\"%w\",\"image\":\"/img/%t.jpg\"}",
    "\"session\":\"%t%t\"",
    "\"quantity\":%d",
    "\"delivery\":{\"carrier\":\"%w\",\"tracking\":\"%t\",\"progress\":\"%s\"}",
    "\"preferences\":{\"newsletter\":false,\"profile\":\"%t\",\"gift_wrapping\":false}",
    "\"description\":\"A %w %w for the %w\"",
    "\"loyalty\":{\"tier\":\"%w\",\"points_earned\":%d0,\"member_since\":201%d}",
    "\"warehouse\":{\"region\":\"%w\",\"location\":{\"type\":\"Point\",\"aisle\":%d}}",
    "\"review\":{\"rating\":%d,\"verified_purchase\":true,\"summary\":\"%w and %w\"}",
    "\"discount\":{\"campaign\":\"%w-sale\",\"percentage\":%d}",
    "\"device\":{\"platform\":\"android\",\"application_version\":\"4.%d.0\"}",
};
static const char *const STATUSES[] = {"pending", "confirmed", "shipped", "delivered"};
static const char *const WORDS[] = {
    "garden", "kitchen", "silver",  "compact", "northern", "express", "classic",  "outdoor",
    "winter", "premium", "harbour", "wooden",  "electric", "central", "portable", "family"};

static void put_characters(buf *out, env *e, const char *alphabet, unsigned n)
{
    while (n--)
        buf_u8(out, (uint8_t)alphabet[env_random(e) % strlen(alphabet)]);
}

static void put_field(buf *out, env *e, const char *pattern)
{
    for (const char *p = pattern; *p; p++) {
        if (*p != '%')
            buf_u8(out, (uint8_t)*p);
        else if (*++p == 'w')
            buf_str(out, WORDS[env_random(e) % ARRAY_LEN(WORDS)]);
        else if (*p == 's')
            buf_str(out, STATUSES[env_random(e) % ARRAY_LEN(STATUSES)]);
        else if (*p == 't')
            put_characters(out, e, TOKEN_ALPHABET, TOKEN_BYTES);
        else
            put_characters(out, e, *p == 'd' ? "123456789" : "0123456789abcdef", 1);
    }
}

/* Appends a document of exactly this size. It has as many fields as fit; a large one repeats them.
 */
static void put_document(buf *out, env *e, size_t size)
{
    const size_t end = out->n + size - strlen("}");
    buf_str(out, "{\"version\":1");
    for (size_t i = 0, before = out->n;; i++, before = out->n) {
        buf_u8(out, ',');
        put_field(out, e, FIELDS[i % ARRAY_LEN(FIELDS)]);
        if (out->n > end) {
            out->n = before;
            break;
        }
    }
    while (out->n < end)
        buf_u8(out, ' ');
    buf_u8(out, '}');
}

void value_pool_init(value_pool *p, env *e, size_t value_bytes, bool is_json)
{
    if (is_json) {
        *p = (value_pool){.n = MAX(JSON_BYTES / value_bytes, 2), .stride = value_bytes};
        for (size_t i = 0; i < p->n; i++)
            put_document(&p->text, e, value_bytes);
    } else {
        *p = (value_pool){.n = LETTERS_BYTES, .stride = 1};
        for (size_t i = 0; i < LETTERS_BYTES + value_bytes; i++)
            buf_u8(&p->text, (uint8_t)('a' + env_random(e) % 26));
    }
}

void value_pool_done(value_pool *p)
{
    buf_done(&p->text);
}

const uint8_t *value_pool_draw(const value_pool *p, env *e)
{
    return p->text.p + env_random(e) % p->n * p->stride;
}
