#include "server/thrift/columns/composite.h"

#include "base/buf.h"

static bool split_bad(composite *c, const char *why)
{
    c->why = why;
    return false;
}

bool composite_split(bytes name, unsigned max, composite *c)
{
    reader r = reader_of(name);
    while (rd_left(&r)) {
        if (c->n == max)
            return split_bad(c, "Too many components in the column name");
        c->parts[c->n] = rd_take(&r, rd_be16(&r));
        if (r.bad)
            return split_bad(c, "Not enough bytes to read value of component");
        c->end = rd_u8(&r);
        if (r.bad)
            return split_bad(c, "Not enough bytes to read the end-of-component byte of component");
        c->n++;
        if (c->end && rd_left(&r))
            return split_bad(c, "Invalid bytes remaining after an end-of-component at component");
    }
    return true;
}
