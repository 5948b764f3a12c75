/* temporary.h: the directory, ports and configuration of `iliond --temporary`, a node for one test.
 *
 * A child process removes the directory when the node's process ends, even by SIGKILL.
 *
 * Owner:  main; temporary_close returns once the directory is gone.
 * Thread: main, before there are others.
 */
#pragma once
#include <sys/types.h>

#include "config/config.h"

enum { TEMPORARY_PORTS = 4 };

typedef struct temporary {
    char *dir; /* NULL: the node is not temporary */
    pid_t parent, remover;
    int remover_fd;               /* the remover acts when this is closed */
    int sockets[TEMPORARY_PORTS]; /* bound, so that no other process gets the node's ports */
} temporary;

/* Makes the directory with a cassandra.yaml in it, and points the source there. */
int temporary_open(temporary *t, config_source *source, err_info *e);
/* Prints the line of JSON that tells the parent where the node listens. */
void temporary_announce(const temporary *t, const config *c);
bool temporary_is_orphaned(const temporary *t);
void temporary_close(temporary *t);
