/* scaling.h: measures how the throughput of a node on this machine grows with its workers. */
#pragma once
#include "tools/stress/stress.h"

enum { SCALING_WORKERS_MAX = 256 };

/* The most workers that leave the clients enough of this machine's CPUs. */
unsigned scaling_default_workers(void);
/* How many threads the clients of a node with so many workers get. */
unsigned scaling_client_threads(unsigned workers);
/* Prints a table for 1, 2, 4, ... `most_workers` workers. Of `o`, it takes the duration of each
 * load, the keys and the values. The runtime has a worker for each client thread. */
int co_fn scaling_run(env *e, const stress_options *o, unsigned most_workers, err_info *err);
