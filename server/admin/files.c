/* files.c: serves static files. A path is only compared with the list; it never reaches a disk. */
#include "server/admin/files.h"

#include "server/admin/internal.h"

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

/* Only browsers get the page; an API client with a wrong path gets the JSON error. */
int co_fn admin_index(admin_request *q)
{
    const char *accept = http_header(&q->http, "Accept");
    return accept && strstr(accept, "text/html") ? serve(q, "/web/index.html") : no_file(q);
}
