/* create.h: --create-schema: creates the definitions that the cluster lacks. */
#pragma once
#include "storage/cassandra/cassandra_schema.h"
#include "tools/loader/cluster.h"

/* Prints what it creates, or would create in a dry run, and what it cannot. Returns how many
 * definitions have failed, or an error of the connection. c is NULL if no hosts were given. */
int create_schema(const loader_options *o, cluster *c, const cassandra_schema *definitions,
                  arena *a, err_info *err);
void print_unsupported(const cassandra_definition *d, arena *a);
