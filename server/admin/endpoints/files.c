/* files.c: serves static files. A path is only compared with the list; it never reaches a disk. */
#include "server/admin/endpoints/files.h"

#include "server/admin/endpoints/handlers.h"

static int no_file(admin_request *q)
{
    return err_set(&q->err, ERR_NOT_FOUND, "no such path");
}

static const static_file *find_file(const char *path)
{
    for (const static_file *f = static_files; f->path; f++)
        if (strcmp(f->path, path) == 0)
            return f;
    return NULL;
}

static int serve(admin_request *q, const char *path)
{
    const static_file *f = find_file(path);
    if (!f)
        return no_file(q);
    buf_put(&q->text, f->content, f->size);
    q->text_type = f->type;
    return 0;
}

static bool accepts(const admin_request *q, const char *type)
{
    const char *accept = http_header(&q->http, "Accept");
    return accept && strstr(accept, type);
}

/* Serves a page of the manual as Markdown. A browser gets an HTML page that loads the Markdown and
 * displays it. */
static int serve_manual(admin_request *q, const char *path)
{
    return serve(q, accepts(q, "text/html") && find_file(path) ? "/web/manual.html" : path);
}

int co_fn admin_manual(admin_request *q)
{
    return serve_manual(q, q->path);
}

int co_fn admin_runbook(admin_request *q)
{
    return serve_manual(q, arena_printf(&q->arena, "/docs%s", q->path));
}

int co_fn admin_file(admin_request *q)
{
    return serve(q, q->path);
}

/* Browsers and curl get the page. A caller that asks for JSON, or for no type, gets the error. */
int co_fn admin_index(admin_request *q)
{
    bool wants_page = accepts(q, "text/html") || accepts(q, "*/*");
    return wants_page ? serve(q, "/web/index.html") : no_file(q);
}
