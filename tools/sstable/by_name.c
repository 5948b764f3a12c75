/* by_name.c: a table given as KEYSPACE TABLE, as Cassandra's tools want it, on the node that is
 * configured here. See tool.h. */
#include <stdlib.h>

#include "base/hex.h"
#include "config/config.h"
#include "tools/sstable/tool.h"

/* The first, as the node has it. */
static int read_data_dir(tool *t, const char **ret, err_info *err)
{
    config *c;
    config_property stored = {"cassandra.storagedir", getenv("ILION_DATA_DIR")};
    config_source s = {.conf_dir = getenv("CASSANDRA_CONF"),
                       .home = getenv("CASSANDRA_HOME"),
                       .properties = &stored,
                       .n_properties = stored.value ? 1 : 0};
    int r = config_load(&s, &c, err);
    if (r < 0)
        return r;
    *ret = arena_strdup(&t->arena, c->data_file_directories.p[0]);
    config_free(c);
    return 0;
}

static int find_directory(tool *t, const char *keyspace, const char *name, const char **ret,
                          err_info *err)
{
    const char *data_dir;
    int r = read_data_dir(t, &data_dir, err);
    if (r < 0)
        return r;
    tool_read_schema(t, data_dir);
    const table *found = t->schema ? schema_table(t->schema, keyspace, name) : NULL;
    if (!found)
        return err_set(err, ERR_NOT_FOUND, "Unknown keyspace/table %s.%s (in %s)", keyspace, name,
                       data_dir);
    const char *id = hex_text(&t->arena, "", uuid_bytes(&found->id));
    *ret = arena_printf(&t->arena, "%s/%s/%s-%s", data_dir, keyspace, name, id);
    return 0;
}

int tool_name_table(tool *t, tool_args *args)
{
    err_info err = {0};
    const char *directory = NULL;
    if (args->n != 2 || env_exists(t->env, args->p[0]) || env_exists(t->env, args->p[1]))
        return 0;
    int r = find_directory(t, args->p[0], args->p[1], &directory, &err);
    if (r < 0) {
        tool_complain(t, &err);
        return r;
    }
    args->p[0] = directory;
    args->n = 1;
    return 0;
}
