/* options.h: the command line of ilion-cdc. */
#pragma once
#include "base/arena.h"
#include "model/consistency.h"
#include "tools/cdc/plan.h"
#include "tools/client/options.h"

typedef struct follow_options {
    const char *keyspace, *table;
    client_options *nodes;
    unsigned n_nodes;
    consistency cl;
    const char *checkpoint; /* NULL: none */
    follow_plan plan;
} follow_options;

/* Exits after --help and after an error. Reads or asks for the password. */
void follow_options_parse(follow_options *o, int argc, char **argv, arena *a);
