/* disk_files.h: what an operator or a bad disk does to the files of a simulated node.
 *
 * Errors: a failed operation aborts, so no disk fault may be armed.
 */
#pragma once
#include "base/vec.h"
#include "runtime/sim/sim.h"

typedef vec(char *) sim_paths;

/* The files below a directory whose paths contain `part`. */
sim_paths sim_find_files(sim_node *n, const char *directory, const char *part);
void sim_paths_done(sim_paths *paths);
uint64_t sim_file_size(sim_node *n, const char *path); /* 0 also if it cannot be read */
/* Durably replaces the directory `to` by a copy of `from`. */
void sim_copy_directory(sim_node *n, const char *from, const char *to);
