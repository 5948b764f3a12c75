#include "tools/terminal/completions.h"

#include "base/unicode.h"

#include <ctype.h>
#include <strings.h>

void completions_done(completions *c)
{
    if (c->ready)
        arena_done(&c->arena);
    buf_done(&c->insert);
}

static bool continues(bytes name, bytes word)
{
    return name.n >= word.n && !strncasecmp((const char *)name.p, (const char *)word.p, word.n);
}

static size_t common(bytes a, bytes b)
{
    size_t n = 0;
    while (n < a.n && n < b.n && a.p[n] == b.p[n])
        n++;
    return n;
}

static bool known(const completions *c, bytes name)
{
    for (size_t i = 0; i < c->n; i++)
        if (bytes_eq(c->names[i], name))
            return true;
    return false;
}

/* Others would act on the terminal. */
static bool is_printable(bytes name)
{
    buf shown = {0};
    unicode_put_printable(&shown, name, "");
    bool same = shown.n == name.n;
    buf_done(&shown);
    return same;
}

void complete_among(const bytes *names, size_t n, bytes word, completions *ret)
{
    if (!ret->ready)
        arena_init(&ret->arena, 4096);
    ret->ready = true;
    ret->names = arena_array(&ret->arena, bytes, n);
    for (size_t i = 0; i < n; i++)
        if (continues(names[i], word) && !known(ret, names[i]) && is_printable(names[i]))
            ret->names[ret->n++] = arena_copy(&ret->arena, names[i]);
    if (ret->n == 0)
        return;
    size_t same = ret->names[0].n;
    for (size_t i = 1; i < ret->n; i++) {
        size_t here = common(ret->names[0], ret->names[i]);
        same = here < same ? here : same;
    }
    /* Keywords go on in small letters when they began so. */
    bool small = word.n && word.p[0] != ret->names[0].p[0];
    for (size_t i = word.n; i < same; i++)
        buf_u8(&ret->insert, small ? (uint8_t)tolower(ret->names[0].p[i]) : ret->names[0].p[i]);
    if (ret->n == 1 && !strchr("/'(<", ret->names[0].p[same - 1]))
        buf_u8(&ret->insert, ' ');
}
