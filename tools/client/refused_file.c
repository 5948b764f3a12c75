#include "tools/client/refused_file.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>

#include "base/unicode.h"
#include "model/type/json_write.h"

int refused_file_open(refused_file *f, const char *path, err_info *e)
{
    *f = (refused_file){.path = path};
    if (!path)
        return 0;
    int fd = open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    f->file = fd < 0 ? NULL : fdopen(fd, "a");
    return f->file ? 0 : err_set_errno(e, errno, "cannot open %s for --refused-rows", path);
}

void refused_file_close(refused_file *f)
{
    if (f->file)
        fclose(f->file);
    buf_done(&f->line);
}

/* Messages may have been cut within a character, or may quote invalid text. */
static void put_text(buf *out, const char *before, bytes text)
{
    buf valid = {0};
    buf_str(out, before);
    if (!unicode_is_valid(text)) {
        unicode_put_printable(&valid, text, "");
        text = buf_view(&valid);
    }
    json_write_string(out, text);
    buf_done(&valid);
}

static void put_literal(buf *out, const char *before, const type *t, bytes value)
{
    buf literal = {0};
    type_print(&literal, t, value, true);
    put_text(out, before, buf_view(&literal));
    buf_done(&literal);
}

void refused_file_begin(refused_file *f, const char *table, const char *key, const char *cause)
{
    f->line.n = 0;
    f->has_cells = false;
    put_text(&f->line, "{\"table\": ", bytes_str(table));
    put_text(&f->line, ", \"key\": ", bytes_str(key));
    put_text(&f->line, ", \"cause\": ", bytes_str(cause));
    buf_str(&f->line, ", \"cells\": [");
}

void refused_file_add(refused_file *f, const refused_cell *c)
{
    put_text(&f->line, f->has_cells ? ", {\"column\": " : "{\"column\": ", bytes_str(c->column));
    f->has_cells = true;
    if (c->element.p)
        put_literal(&f->line, ", \"element\": ", c->element_type, c->element);
    if (c->value.p)
        put_literal(&f->line, ", \"value\": ", c->type, c->value);
    else
        buf_str(&f->line, ", \"value\": null");
    if (c->timestamp != INT64_MIN)
        buf_printf(&f->line, ", \"writetime\": %" PRId64, c->timestamp);
    if (c->expiry_s)
        buf_printf(&f->line, ", \"expires\": %" PRId64, c->expiry_s);
    buf_u8(&f->line, '}');
}

int refused_file_end(refused_file *f, err_info *e)
{
    buf_str(&f->line, "]}\n");
    if (fwrite(f->line.p, 1, f->line.n, f->file) != f->line.n || fflush(f->file) != 0)
        return err_set_errno(e, errno, "cannot write %s", f->path);
    return 0;
}
