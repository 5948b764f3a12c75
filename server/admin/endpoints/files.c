/* files.c: serves static files. A path is only compared with the list; it never reaches a disk. */
#include "server/admin/endpoints/files.h"

#include "server/admin/endpoints/handlers.h"

static int no_file(admin_request *q)
{
    return err_set(&q->err, ERR_NOT_FOUND, "no such path");
}

static int serve(admin_request *q, const char *path)
{
    for (const static_file *f = static_files; f->path; f++)
        if (strcmp(f->path, path) == 0) {
            buf_put(&q->text, f->content, f->size);
            q->text_type = f->type;
            return 0;
        }
    return no_file(q);
}

int co_fn admin_file(admin_request *q)
{
    return serve(q, q->path);
}

/* Browsers and curl get the page. A caller that asks for JSON, or for no type, gets the error. */
int co_fn admin_index(admin_request *q)
{
    const char *accept = http_header(&q->http, "Accept");
    bool wants_page = accept && (strstr(accept, "text/html") || strstr(accept, "*/*"));
    return wants_page ? serve(q, "/web/index.html") : no_file(q);
}
