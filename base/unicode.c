#include "base/unicode.h"

#include "base/arena.h"
#include "base/hex.h"

void unicode_put(buf *out, uint32_t c)
{
    if (c > 0x10ffff || (c >= 0xd800 && c < 0xe000))
        c = 0xfffd;
    if (c < 0x80) {
        buf_u8(out, (uint8_t)c);
        return;
    }
    int more = c < 0x800 ? 1 : c < 0x10000 ? 2 : 3;
    static const uint8_t first[] = {0, 0xc0, 0xe0, 0xf0};
    buf_u8(out, (uint8_t)(first[more] | c >> (6 * more)));
    while (more-- > 0)
        buf_u8(out, (uint8_t)(0x80 | (c >> (6 * more) & 0x3f)));
}

/* The value of the \uXXXX with which s begins; -1: there is none. */
static int32_t escaped_unit(bytes s)
{
    int32_t unit = 0;
    if (s.n < 6 || s.p[0] != '\\' || s.p[1] != 'u')
        return -1;
    for (size_t i = 2; i < 6; i++) {
        if (hex_digit(s.p[i]) < 0)
            return -1;
        unit = unit << 4 | hex_digit(s.p[i]);
    }
    return unit;
}

size_t unicode_unescape(bytes s, uint32_t *ret)
{
    int32_t high = escaped_unit(s);
    if (high < 0)
        return 0;
    int32_t low = high >= 0xd800 && high < 0xdc00 ? escaped_unit(bytes_from(s, 6)) : -1;
    bool pair = low >= 0xdc00 && low < 0xe000;
    *ret = (uint32_t)(pair ? 0x10000 + ((high - 0xd800) << 10) + (low - 0xdc00) : high);
    return pair ? 12 : 6;
}

size_t unicode_next(bytes s, uint32_t *ret)
{
    static const uint32_t least[] = {0, 0x80, 0x800, 0x10000};
    const uint8_t *p = s.p;
    size_t more = p[0] < 0x80 ? 0 : p[0] < 0xe0 ? 1 : p[0] < 0xf0 ? 2 : 3;
    if (more >= s.n || (more && (p[0] < 0xc0 || p[0] >= 0xf8)))
        return 0;
    uint32_t c = more ? p[0] & (0x3fu >> more) : p[0];
    for (size_t i = 1; i <= more; i++) {
        if ((p[i] & 0xc0) != 0x80)
            return 0;
        c = c << 6 | (p[i] & 0x3f);
    }
    if (c < least[more] || c > 0x10ffff || (c >= 0xd800 && c < 0xe000))
        return 0;
    *ret = c;
    return more + 1;
}

size_t unicode_valid_length(bytes s)
{
    size_t i = 0, len = 1;
    uint32_t c;
    while (i < s.n && len) {
        uint64_t eight;
        if (s.n - i >= 8 && (memcpy(&eight, s.p + i, 8), !(eight & 0x8080808080808080))) {
            i += 8;
        } else {
            len = unicode_next(bytes_from(s, i), &c);
            i += len;
        }
    }
    return i;
}

bool unicode_is_valid(bytes s)
{
    return unicode_valid_length(s) == s.n;
}

bool unicode_is_ascii(bytes s)
{
    uint8_t all = 0;
    for (size_t i = 0; i < s.n; i++)
        all |= s.p[i];
    return all < 0x80;
}

size_t unicode_utf16_length(bytes s)
{
    size_t n = 0;
    for (size_t i = 0; i < s.n; i++)
        n += ((s.p[i] & 0xc0) != 0x80) + (s.p[i] >= 0xf0);
    return n;
}

bool unicode_is_control(uint32_t c)
{
    return c < 0x20 || (c >= 0x7f && c < 0xa0) || (c >= 0x2028 && c <= 0x202e) ||
           (c >= 0x2066 && c <= 0x2069);
}

size_t unicode_fit(void *out, size_t max, bytes text)
{
    uint8_t *to = out;
    size_t used = 0;
    for (size_t i = 0; i < text.n;) {
        uint32_t c;
        size_t n = unicode_next(bytes_from(text, i), &c);
        bytes character = n ? bytes_of(text.p + i, n) : BYTES_LIT("\xef\xbf\xbd");
        if (character.n > max - used)
            break;
        put_bytes(to + used, character);
        used += character.n;
        i += n ? n : 1;
    }
    return used;
}

char *unicode_valid_copy(arena *a, bytes text)
{
    size_t room = unicode_is_valid(text) ? text.n : 3 * text.n;
    char *copy = arena_alloc(a, room + 1);
    copy[unicode_fit(copy, room, text)] = 0;
    return copy;
}

void unicode_put_printable(buf *out, bytes text, const char *allowed)
{
    for (size_t i = 0; i < text.n;) {
        uint32_t c = text.p[i];
        size_t n = unicode_next(bytes_from(text, i), &c);
        if (n && (!unicode_is_control(c) || (c && c < 0x20 && strchr(allowed, (int)c))))
            buf_put(out, text.p + i, n);
        else if (c == '\n' || c == '\r' || c == '\t')
            buf_str(out, c == '\n' ? "\\n" : c == '\r' ? "\\r" : "\\t");
        else
            buf_printf(out, c > 0xff ? "\\u%04x" : "\\x%02x", c);
        i += n ? n : 1;
    }
}

void unicode_vfprintf(FILE *to, const char *fmt, va_list ap)
{
    arena a;
    buf shown = {0};
    arena_init(&a, 1024);
    unicode_put_printable(&shown, bytes_str(arena_vprintf(&a, fmt, ap)), "\t\n");
    fwrite(buf_view(&shown).p, 1, shown.n, to);
    buf_done(&shown);
    arena_done(&a);
}

void unicode_fprintf(FILE *to, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    unicode_vfprintf(to, fmt, ap);
    va_end(ap);
}

static void from_utf16(bytes s, bool little, buf *out)
{
    uint32_t high = 0;
    for (size_t i = 0; i + 1 < s.n; i += 2) {
        uint32_t c = little ? s.p[i] | s.p[i + 1] << 8 : s.p[i] << 8 | s.p[i + 1];
        bool low = c >= 0xdc00 && c < 0xe000;
        if (high)
            unicode_put(out, low ? 0x10000 + ((high - 0xd800) << 10) + (c - 0xdc00) : high);
        bool used = high && low;
        high = c >= 0xd800 && c < 0xdc00 ? c : 0;
        if (!high && !used)
            unicode_put(out, c);
    }
}

static void from_utf32(bytes s, bool little, buf *out)
{
    for (size_t i = 0; i + 3 < s.n; i += 4)
        unicode_put(out, little ? get_le32(s.p + i) : get_be32(s.p + i));
}

static void from_windows(bytes s, buf *out)
{
    static const uint16_t high[32] = {
        0x20ac, 0x81,   0x201a, 0x192,  0x201e, 0x2026, 0x2020, 0x2021, 0x2c6,  0x2030, 0x160,
        0x2039, 0x152,  0x8d,   0x17d,  0x8f,   0x90,   0x2018, 0x2019, 0x201c, 0x201d, 0x2022,
        0x2013, 0x2014, 0x2dc,  0x2122, 0x161,  0x203a, 0x153,  0x9d,   0x17e,  0x178};
    for (size_t i = 0; i < s.n; i++)
        unicode_put(out, s.p[i] >= 0x80 && s.p[i] < 0xa0 ? high[s.p[i] - 0x80] : s.p[i]);
}

static const char no_break_space[] = "\xc2\xa0";

/* Copied from a web page, where a blank was meant. */
static void put_plain_blanks(buf *text)
{
    uint8_t *to = text->p, *end = text->p + text->n;
    for (const uint8_t *p = text->p; p < end; p++) {
        bool found = end - p > 1 && memcmp(p, no_break_space, 2) == 0;
        *to++ = found ? ' ' : *p;
        p += found;
    }
    text->n = (size_t)(to - text->p);
}

/* Removes a byte-order mark from the beginning of the text. Returns whether it was there. */
static bool skip_mark(bytes *text, bytes mark)
{
    const bool found = text->n >= mark.n && memcmp(text->p, mark.p, mark.n) == 0;
    if (found)
        *text = bytes_from(*text, mark.n);
    return found;
}

/* Converts UTF-16 or UTF-32. Returns false if the text is neither. */
static bool from_wide(bytes text, buf *out)
{
    const bool little = text.n && text.p[0] == 0xff;
    if (skip_mark(&text, BYTES_LIT("\xff\xfe\0\0")) || skip_mark(&text, BYTES_LIT("\0\0\xfe\xff")))
        from_utf32(text, little, out);
    else if (skip_mark(&text, BYTES_LIT("\xff\xfe")) || skip_mark(&text, BYTES_LIT("\xfe\xff")))
        from_utf16(text, little, out);
    else if (text.n >= 2 && !text.p[0] != !text.p[1])
        from_utf16(text, text.p[0], out);
    else
        return false;
    return true;
}

bytes unicode_of_file_verbatim(bytes text, arena *a, bool *ret_guessed)
{
    buf out = {0};
    const bool is_wide = from_wide(text, &out);
    skip_mark(&text, BYTES_LIT("\xef\xbb\xbf"));
    const bool guessed = !is_wide && !unicode_is_valid(text);
    if (ret_guessed)
        *ret_guessed = guessed;
    if (guessed)
        from_windows(text, &out);
    return is_wide || guessed ? buf_finish(&out, a) : text;
}

bytes unicode_of_file(bytes text, arena *a, bool *ret_guessed)
{
    text = unicode_of_file_verbatim(text, a, ret_guessed);
    if (!text.n || !memmem(text.p, text.n, no_break_space, 2))
        return text;
    buf out = {0};
    buf_bytes(&out, text);
    put_plain_blanks(&out);
    return buf_finish(&out, a);
}

void unicode_fit_string(char *out, size_t size, const char *text)
{
    size_t n = unicode_fit(out, size - sizeof "...", bytes_str(text));
    const char *end = n < strlen(text) ? "..." : "";
    memcpy(out + n, end, strlen(end) + 1);
}
