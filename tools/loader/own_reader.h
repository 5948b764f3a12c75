/* own_reader.h: reads one of Ilion's own SSTables as mutations; see cassandra_reader.h.
 *
 * A position counts entries. Errors begin with the file's path.
 */
#pragma once
#include "storage/cassandra/cassandra_reader.h"

typedef struct own_reader own_reader;

/* Reads and checks the whole file. */
int own_verify(env *e, const cassandra_file *f, err_info *err);
int own_open(env *e, const cassandra_file *f, const table *t, uint64_t resume, own_reader **ret,
             err_info *err);
own_reader *own_close(own_reader *r);                        /* NULL is fine; returns NULL */
void own_on_refusal(own_reader *r, refusal_handler handler); /* before own_next */
/* The mutation is valid until the next call. ERR_EOF after the last one. */
int own_next(own_reader *r, arena *a, mutation *ret, err_info *err);
cassandra_progress own_progress_of(const own_reader *r);
