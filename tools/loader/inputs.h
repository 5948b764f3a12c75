/* inputs.h: the files that the command line names, each with the table that it is loaded into. */
#pragma once
#include "storage/cassandra/cassandra_files.h"
#include "tools/loader/cluster.h"

/* Ilion's own SSTables are listed like Cassandra's, with this version. */
#define OWN_VERSION "--"
static inline bool input_is_own(const cassandra_file *f)
{
    return !strcmp(f->version, OWN_VERSION);
}

/* Lists the files sorted by keyspace and table, including those of system keyspaces. c is NULL if
 * no hosts were given. */
int inputs_find(env *e, const loader_options *o, cluster *c, arena *a, cassandra_files *ret,
                err_info *err);
/* How many files from this one on have its keyspace and table, and the same origin. */
unsigned inputs_of_table(const cassandra_files *all, unsigned first);
