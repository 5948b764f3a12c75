#include "tools/nodetool/format.h"

#include <stdio.h>

#include "base/real.h"
#include "base/text.h"

const char *field_str(const json_t *o, const char *name)
{
    const char *s = json_string_value(json_object_get(o, name));
    return s ? s : "";
}

long long field_int(const json_t *o, const char *name)
{
    return json_integer_value(json_object_get(o, name));
}

double field_real(const json_t *o, const char *name)
{
    return json_number_value(json_object_get(o, name));
}

bool field_bool(const json_t *o, const char *name)
{
    return json_is_true(json_object_get(o, name));
}

const char *field_text(const json_t *o, const char *name, arena *a)
{
    return json_is_integer(json_object_get(o, name)) ? arena_printf(a, "%lld", field_int(o, name))
                                                     : field_str(o, name);
}

const char *field_size(const json_t *o, const char *name, arena *a)
{
    char text[32];
    format_size(field_real(o, name), text);
    return arena_strdup(a, text);
}

/* Drops the zeros after the point, and the point. */
static void trim_zeros(char *s)
{
    size_t n = strlen(s);
    while (n && s[n - 1] == '0')
        n--;
    if (n && s[n - 1] == '.')
        n--;
    s[n] = 0;
}

void format_size(double size_bytes, char out[32])
{
    static const struct {
        double size;
        const char *unit;
    } units[] = {
        {1024.0 * 1024 * 1024 * 1024, "TiB"},
        {1024.0 * 1024 * 1024, "GiB"},
        {1024.0 * 1024, "MiB"},
        {1024.0, "KiB"},
        {1.0, "bytes"},
    };
    size_t i = 0;
    char number[24];
    while (size_bytes < units[i].size && units[i].size > 1)
        i++;
    snprintf(number, sizeof number, "%.2f", size_bytes / units[i].size);
    trim_zeros(number);
    snprintf(out, 32, "%s %s", number, units[i].unit);
}

void format_load(double size_bytes, char out[32])
{
    char number[24];
    format_size(size_bytes, out);
    if (size_bytes >= 1024)
        return;
    snprintf(number, sizeof number, "%.2f", size_bytes / 1024);
    trim_zeros(number);
    snprintf(out, 32, "%s KiB", number);
}

void format_double(double v, char out[40])
{
    buf text = {0};
    real_put(&text, v, false);
    snprintf(out, 40, "%.*s", (int)text.n, text.p);
    buf_done(&text);
}

/* In characters: of UTF-8, the bytes that begin one. */
static int length(const char *s)
{
    int n = 0;
    for (; *s; s++)
        n += (*s & 0xc0) != 0x80;
    return n;
}

void format_widen(int *width, const char *const *cells, size_t columns)
{
    for (size_t i = 0; i < columns; i++)
        if (length(cells[i]) > width[i])
            width[i] = length(cells[i]);
}

void format_row(buf *out, const int *width, const char *const *cells, size_t columns,
                const char *between)
{
    for (size_t i = 0; i < columns; i++)
        buf_printf(out, "%s%*s%s", cells[i], width[i] - length(cells[i]), "",
                   i == columns - 1 ? "\n" : between);
}

/* Appends the rows, each column as wide as its widest cell. */
static void put_table(buf *out, const char *const *cells, size_t rows, size_t columns,
                      const char *between)
{
    int width[FORMAT_COLUMNS_MAX] = {0};
    for (size_t i = 0; i < rows; i++)
        format_widen(width, cells + i * columns, columns);
    for (size_t i = 0; i < rows; i++)
        format_row(out, width, cells + i * columns, columns, between);
}

void format_table(buf *out, const char *const *cells, size_t rows, size_t columns)
{
    put_table(out, cells, rows, columns, " ");
}

void text_table_begin(text_table *t, const char *const *head, size_t columns)
{
    *t = (text_table){.columns = columns};
    arena_init(&t->arena, 4096);
    text_table_add(t, head);
}

void text_table_add(text_table *t, const char *const *cells)
{
    size_t size = t->columns * sizeof *cells;
    t->cells = arena_grow(&t->arena, t->cells, (uint32_t)t->rows, size);
    memcpy(t->cells + t->rows++ * t->columns, cells, size);
}

void text_table_end(text_table *t, buf *out)
{
    format_table(out, t->cells, t->rows, t->columns);
    arena_done(&t->arena);
}

void text_table_end_ruled(text_table *t, buf *out)
{
    put_table(out, t->cells, t->rows, t->columns, " | ");
    arena_done(&t->arena);
}
