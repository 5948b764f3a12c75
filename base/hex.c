#include "base/hex.h"

char *hex_format(bytes b, char *out)
{
    static const char digits[] = "0123456789abcdef";
    for (size_t i = 0; i < b.n; i++) {
        out[2 * i] = digits[b.p[i] >> 4];
        out[2 * i + 1] = digits[b.p[i] & 15];
    }
    out[2 * b.n] = 0;
    return out;
}

void hex_put(buf *out, const char *prefix, bytes b)
{
    buf_str(out, prefix);
    hex_format(b, (char *)buf_reserve(out, 2 * b.n + 1));
    out->n += 2 * b.n;
}

char *hex_text(arena *a, const char *prefix, bytes b)
{
    char *text = arena_alloc(a, strlen(prefix) + 2 * b.n + 1);
    hex_format(b, stpcpy(text, prefix));
    return text;
}

bytes hex_parse(arena *a, bytes text)
{
    size_t odd = text.n % 2;
    uint8_t *p = arena_zalloc(a, text.n / 2 + odd);
    for (size_t i = 0; i < text.n; i++) {
        int v = hex_digit(text.p[i]);
        if (v < 0)
            return BYTES_NULL;
        p[(i + odd) / 2] = (uint8_t)(p[(i + odd) / 2] << 4 | v);
    }
    return bytes_of(p, text.n / 2 + odd);
}
