/* params.c: the parameters of a request. */
#include <stdlib.h>

#include "server/admin/internal.h"

const char *request_param(const admin_request *q, const char *name)
{
    for (unsigned i = 0; i < q->n_params; i++)
        if (strcmp(q->params[i].name, name) == 0)
            return q->params[i].value;
    return NULL;
}

bool request_flag(const admin_request *q, const char *name)
{
    const char *value = request_param(q, name);
    return value && strcmp(value, "true") == 0;
}

int request_number(admin_request *q, const char *name, long least, long most, long *ret)
{
    const char *text = request_param(q, name);
    char *end;
    if (!text)
        return 0;
    long v = strtol(text, &end, 10);
    if (*end || end == text || v < least || v > most)
        return err_set(&q->err, ERR_INVALID, "%s has to be a number from %ld to %ld, not '%s'",
                       name, least, most, text);
    *ret = v;
    return 0;
}

int no_keyspace(admin_request *q, const char *name)
{
    return err_set(&q->err, ERR_NOT_FOUND, "Keyspace [%s] does not exist.", name);
}

int no_table(admin_request *q, const char *keyspace, const char *name)
{
    return err_set(&q->err, ERR_NOT_FOUND, "Unknown keyspace/cf pair (%s.%s)", keyspace, name);
}
