/* Methods of String and StringBuilder. Places are counted as Java does, in 16 bits. */
#include <ctype.h>
#include <locale.h>
#include <pthread.h>
#include <wctype.h>

#include "base/unicode.h"
#include "cql/script/methods.h"

/* Where the character is that Java counts so: those beyond 16 bits are two. The end has a place. */
static bool find_place(machine *m, bytes text, int64_t at, size_t *ret)
{
    size_t i = 0, steps = 0;
    for (int64_t units = 0; units < at; i++) {
        if (i >= text.n || !machine_walk(m, steps++))
            return false;
        units += text.p[i] >= 0xf0 ? 2 : 1;
        while (i + 1 < text.n && (text.p[i + 1] & 0xc0) == 0x80)
            i++;
    }
    *ret = i;
    return at >= 0;
}

static int64_t count_units(machine *m, bytes text)
{
    int64_t n = 0;
    for (size_t i = 0; i < text.n && machine_walk(m, i); i++)
        n += (text.p[i] & 0xc0) != 0x80 ? 1 + (text.p[i] >= 0xf0) : 0;
    return n;
}

/* The character at *i, which moves behind it. The text is valid. */
static uint32_t next_char(bytes text, size_t *i)
{
    uint32_t c = text.p[(*i)++];
    unsigned more = c >= 0xf0 ? 3 : c >= 0xe0 ? 2 : c >= 0xc0 ? 1 : 0;
    c &= more ? 0x3fu >> more : 0x7f;
    while (more-- > 0 && *i < text.n)
        c = c << 6 | (text.p[(*i)++] & 0x3f);
    return c;
}

/* What the object has as text; null as an argument is an error. */
static int text_of(machine *m, const value *v, bytes *ret)
{
    *ret = v->kind == V_BUILDER ? v->items->at[0].text : value_print(m, v);
    machine_spend(m, v->kind == V_TEXT ? 0 : ret->n / 16); /* method_run counts texts */
    return v->kind == V_NULL ? machine_null(m) : 0;
}

static int both_texts(machine *m, const value *args, bytes *ret, bytes *ret_other)
{
    int r = text_of(m, &args[0], ret);
    return r < 0 ? r : text_of(m, &args[1], ret_other);
}

METHOD(run_length)
{
    bytes text;
    (void)as, (void)n;
    int r = text_of(m, &SELF, &text);
    *ret = value_int(count_units(m, text));
    return r;
}

METHOD(run_char_at)
{
    size_t at;
    bytes text;
    (void)as, (void)n;
    int r = text_of(m, &SELF, &text);
    if (r < 0 || !find_place(m, text, args[1].i, &at) || at >= text.n)
        return r < 0 ? r : method_out_of_bounds(m, args[1].i);
    uint32_t c = next_char(text, &at);
    *ret = (value){.kind = V_CHAR, .i = c > 0xffff ? 0xfffd : c};
    return 0;
}

METHOD(run_substring)
{
    size_t from, to;
    bytes text;
    (void)as;
    int r = text_of(m, &SELF, &text);
    to = text.n;
    if (r < 0 || !find_place(m, text, args[1].i, &from) ||
        (n > 2 && (!find_place(m, text, args[2].i, &to) || to < from)))
        return r < 0 ? r : method_out_of_bounds(m, args[n - 1].i);
    *ret = value_text(bytes_of(text.p + from, to - from));
    return 0;
}

/* -1: it is not in there. */
static int64_t find_text(bytes text, bytes part)
{
    const uint8_t *at = memmem(text.p, text.n, part.p, part.n);
    return at ? at - text.p : -1;
}

static int64_t find_last(machine *m, bytes text, bytes part)
{
    int64_t i = (int64_t)text.n - (int64_t)part.n;
    while (i >= 0 && memcmp(text.p + i, part.p, part.n) != 0)
        i = machine_spend(m, 1 + part.n / 256) ? i - 1 : -1;
    return i;
}

METHOD(run_find)
{
    bytes text, part;
    (void)n;
    int r = both_texts(m, args, &text, &part);
    if (r < 0)
        return r;
    int64_t at = as->name[0] == 'l' ? find_last(m, text, part) : find_text(text, part);
    *ret = as->name[0] == 'c'
               ? value_bool(at >= 0)
               : value_int(at < 0 ? -1 : count_units(m, bytes_of(text.p, (size_t)at)));
    return 0;
}

METHOD(run_begins_ends)
{
    bytes text, part;
    (void)n;
    int r = both_texts(m, args, &text, &part);
    if (r < 0)
        return r;
    size_t from = as->name[0] == 's' || part.n > text.n ? 0 : text.n - part.n;
    *ret = value_bool(part.n <= text.n && memcmp(text.p + from, part.p, part.n) == 0);
    return 0;
}

static locale_t letters; /* of all languages */

static void load_letters(void)
{
    letters = newlocale(LC_CTYPE_MASK, "C.UTF-8", 0);
}

static bytes change_case(machine *m, bytes text, bool up)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    buf b = {0};
    pthread_once(&once, load_letters);
    for (size_t i = 0; letters && i < text.n && value_put(m, &b, BYTES_EMPTY);) {
        wint_t c = next_char(text, &i);
        unicode_put(&b, up ? towupper_l(c, letters) : towlower_l(c, letters));
    }
    return text_end(m, &b);
}

METHOD(run_case)
{
    (void)n;
    *ret = value_text(change_case(m, SELF.text, strstr(as->name, "Upper") != NULL));
    return 0;
}

METHOD(run_equals_any_case)
{
    (void)as, (void)n;
    *ret = value_bool(args[1].kind == V_TEXT && bytes_eq(change_case(m, SELF.text, false),
                                                         change_case(m, args[1].text, false)));
    return 0;
}

METHOD(run_trim)
{
    bytes text = SELF.text;
    (void)as, (void)n;
    while (text.n && text.p[0] <= ' ' && machine_walk(m, text.n))
        text = bytes_of(text.p + 1, text.n - 1);
    while (text.n && text.p[text.n - 1] <= ' ' && machine_walk(m, text.n))
        text.n--;
    *ret = value_text(text);
    return 0;
}

METHOD(run_replace)
{
    buf b = {0};
    bytes text = SELF.text, part, with;
    int64_t at;
    (void)as, (void)n;
    int r = text_of(m, &args[1], &part);
    if (r == 0)
        r = text_of(m, &args[2], &with);
    while (r == 0 && part.n && (at = find_text(text, part)) >= 0 && !m->ended) {
        value_put(m, &b, bytes_of(text.p, (size_t)at));
        value_put(m, &b, with);
        text = bytes_of(text.p + at + part.n, text.n - (size_t)at - part.n);
    }
    value_put(m, &b, text);
    *ret = value_text(text_end(m, &b));
    return r;
}

/* A builder's text has room up to the next power of two; what is there never changes. */
static size_t room_of(size_t n)
{
    return n <= 16 ? 16 : (size_t)1 << (64 - __builtin_clzl(n - 1));
}

static bytes extend(machine *m, bytes text, bytes more)
{
    size_t n = text.n + more.n;
    uint8_t *p = (uint8_t *)text.p;
    if (!p || room_of(n) != room_of(text.n)) {
        if (!machine_reserve(m, room_of(n)))
            return p ? text : BYTES_EMPTY;
        p = arena_alloc(m->arena, room_of(n));
        if (text.n)
            memcpy(p, text.p, text.n);
    }
    memcpy(p + text.n, more.p, more.n);
    machine_spend(m, more.n / 256);
    return bytes_of(p, n);
}

METHOD(run_append)
{
    value *text = &SELF.items->at[0];
    (void)as, (void)n;
    text->text = extend(m, text->text, value_print(m, &args[1]));
    *ret = SELF;
    return 0;
}

METHOD(run_reverse)
{
    bytes text = SELF.items->at[0].text;
    (void)as, (void)n;
    if (!machine_reserve(m, room_of(text.n)))
        return machine_step(m);
    uint8_t *p = arena_alloc(m->arena, room_of(text.n));
    for (size_t i = 0, from = 0; i < text.n; from = i) {
        if (!machine_spend(m, 1))
            return machine_step(m);
        next_char(text, &i);
        memcpy(p + text.n - i, text.p + from, i - from);
    }
    SELF.items->at[0].text = bytes_of(p, text.n);
    *ret = SELF;
    return 0;
}

METHOD(run_concat)
{
    bytes text, more;
    (void)as, (void)n;
    int r = both_texts(m, args, &text, &more);
    if (r == 0)
        *ret = value_text(text_join(m, text, more));
    return r;
}

/* What a regular expression stands for that has no operators; null: it has. */
static bytes literal_of(machine *m, bytes regex)
{
    if (regex.n == 2 && regex.p[0] == '\\' && ispunct(regex.p[1]))
        return bytes_of(regex.p + 1, 1);
    for (size_t i = 0; i < regex.n && machine_spend(m, 1); i++)
        if (strchr("\\^$.|?*+()[]{}", regex.p[i]))
            return BYTES_NULL;
    return regex;
}

/* Without the empty ones at the end, as Java has it. */
METHOD(run_split)
{
    bytes text, by;
    int64_t at;
    (void)as, (void)n;
    int r = both_texts(m, args, &text, &by);
    bytes part = literal_of(m, by);
    if (r == 0 && !part.n)
        return machine_throw(m, "java.lang.UnsupportedOperationException",
                             "split takes a text, not a regular expression");
    *ret = value_new(m, V_LIST);
    while (r == 0 && (at = find_text(text, part)) >= 0) {
        items_add(m, ret->items, value_text(bytes_of(text.p, (size_t)at)));
        text = bytes_of(text.p + at + part.n, text.n - (size_t)at - part.n);
        r = machine_step(m);
    }
    items_add(m, ret->items, value_text(text));
    while (ret->items->n > 1 && !ret->items->at[ret->items->n - 1].text.n)
        ret->items->n--;
    return r;
}

METHOD(run_join)
{
    buf b = {0};
    (void)as, (void)n;
    if (args[0].kind != V_TEXT || !value_is_collection(&args[1]))
        return machine_null(m);
    for (unsigned i = 0; i < items_in_order(m, &args[1])->n && !m->ended; i++) {
        value_put(m, &b, i ? args[0].text : BYTES_EMPTY);
        value_put(m, &b, value_print(m, &args[1].items->at[i]));
    }
    *ret = value_text(text_end(m, &b));
    return 0;
}

METHOD(run_new_text)
{
    (void)as;
    if (n && args[0].kind == V_NULL)
        return machine_null(m);
    *ret = value_text(n ? value_print(m, &args[0]) : BYTES_EMPTY);
    return 0;
}

METHOD(run_new_builder)
{
    (void)as;
    *ret = value_new(m, V_BUILDER);
    items_add(m, ret->items,
              value_text(extend(m, BYTES_NULL, n ? value_print(m, &args[0]) : BYTES_EMPTY)));
    return 0;
}
