#include "tools/nodetool/layout.h"

#include <string.h>

static bool cassandra_5;

int layout_choose(const char *name, err_info *err)
{
    if (name && *name && strcmp(name, "5.0") != 0)
        return err_set(
            err, ERR_INVALID,
            "NODETOOL_LAYOUT is '%.100s'. Set it to 5.0 for the output of Cassandra 5.0, "
            "or unset it for Ilion's own",
            name);
    cassandra_5 = name && *name;
    return 0;
}

bool layout_is_5(void)
{
    return cassandra_5;
}
