/* buffer_file.h: the copy of a worker's commit log buffer that survives the process.
 *
 * A write is visible to all workers as soon as it is in a memtable, but its record reaches the
 * segment only at the end of the loop iteration. Another worker may read the row meanwhile, answer
 * with it, or log a write that depends on it. So each record is first copied into a memory-mapped
 * file, which takes no system call, and replay extends the segment from there. A killed process
 * therefore loses nothing that any thread could see, and no reader needs to wait for a writer.
 *
 * The file is never synced. After a power failure it holds older records or none, and replay takes
 * only those that continue a segment at its end.
 *
 * Owner:  embeds in a log stream; a zeroed struct counts as closed.
 * Thread: the stream's worker.
 * Format: storage/format/segment.h; <commitlog>/Buffer-<number>.map
 */
#pragma once
#include "base/vec.h"
#include "runtime/env.h"

typedef struct buffer_file {
    file *file;
    size_t capacity; /* bytes available for records; 0 if the file accepts none */
    size_t used;     /* bytes of records, including those that the segment already has */
} buffer_file;

/* Returns the path, which the caller frees. The number is the id of the first segment that the file
 * serves, so no name is reused. */
char *buffer_file_path(const char *dir, uint64_t number);
/* Creates the buffer file, and deletes any file that `b` had before. The buffer accepts no records
 * during the call, nor afterwards until it is reset. */
int co_fn buffer_file_open(buffer_file *b, env *e, const char *path, size_t capacity,
                           err_info *err);
/* Set `keep` if the file has records that the segment lacks. Otherwise the file is deleted. */
void co_fn buffer_file_close(buffer_file *b, env *e, bool keep);
/* Empties it. The next records belong at this offset of the segment. */
void buffer_file_reset(buffer_file *b, uint64_t segment, uint64_t offset);
/* Adds the segment's next records. Returns false if they do not fit or the file has failed; the
 * caller must then write them to the segment now. The file is then full until it is reset. */
bool buffer_file_put(buffer_file *b, bytes records);
/* Reports that the segment has all records up to this offset. A full file is then reset. */
void buffer_file_written(buffer_file *b, uint64_t segment, uint64_t offset);

/* ---- the files of an earlier run ---- */
typedef struct buffer_files {
    arena arena;
    vec(bytes) contents;
} buffer_files;
/* A missing directory has none. buffer_files_done must follow, also after an error. */
int buffer_files_read(buffer_files *all, env *e, const char *dir, err_info *err);
void buffer_files_done(buffer_files *all);
void buffer_files_remove(env *e, const char *dir);
