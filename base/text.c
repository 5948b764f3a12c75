#include "base/text.h"

#include <stdlib.h>

void text_put_quoted(buf *out, bytes text, char quote)
{
    buf_u8(out, (uint8_t)quote);
    for (size_t i = 0; i < text.n; i++) {
        if (text.p[i] == quote)
            buf_u8(out, (uint8_t)quote);
        buf_u8(out, text.p[i]);
    }
    buf_u8(out, (uint8_t)quote);
}

char *text_quote(arena *a, const char *text, char quote)
{
    buf out = {0};
    text_put_quoted(&out, bytes_str(text), quote);
    return buf_finish_str(&out, a);
}

bytes text_trim(bytes text, const char *blanks)
{
    size_t n = strlen(blanks);
    while (text.n && memchr(blanks, text.p[0], n))
        text = bytes_from(text, 1);
    while (text.n && memchr(blanks, text.p[text.n - 1], n))
        text.n--;
    return text;
}

bool text_is_among(const char *text, const char *const *list, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (strcmp(text, list[i]) == 0)
            return true;
    return false;
}

const char *text_short_class(const char *name)
{
    const char *dot = strrchr(name, '.');
    return dot ? dot + 1 : name;
}

bool text_to_int(const char *text, int least, int most, int *ret)
{
    char *end;
    long long n = strtoll(text, &end, 10);
    if (end == text || *end || n < least || n > most)
        return false;
    *ret = (int)n;
    return true;
}

void name_list_add(name_list *l, const char *name)
{
    if (l->n++ < l->most)
        l->shown = l->shown ? arena_printf(l->arena, "%s, %s", l->shown, name)
                            : arena_strdup(l->arena, name);
}

const char *name_list_text(const name_list *l)
{
    return l->n > l->most ? arena_printf(l->arena, "%s and %u more", l->shown, l->n - l->most)
                          : l->shown;
}
