/* own_node.h: a temporary node (iliond --temporary) as a child of this process.
 *
 * Thread: the main one, because the node ends with the thread that started it. The calls block.
 */
#pragma once
#include <stdint.h>
#include <sys/types.h>

#include "base/errors.h"
#include "base/vec.h"

typedef struct own_node {
    pid_t pid;
    uint16_t port; /* of the binary protocol, on 127.0.0.1 */
} own_node;

int own_node_start(unsigned workers, own_node *ret, err_info *err);
void own_node_stop(const own_node *n);

/* The CPU time of each of its threads so far. Release it with vec_done. */
typedef struct thread_time {
    long id;
    double seconds;
} thread_time;
typedef vec(thread_time) thread_times;
thread_times own_node_times(const own_node *n);

typedef struct cpu_use {
    double total_s, busiest_s; /* of all threads, and of the one that took most */
} cpu_use;
cpu_use own_node_use_since(const own_node *n, const thread_times *before);
