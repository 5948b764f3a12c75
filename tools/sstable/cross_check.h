/* cross_check.h: reads an SSTable with LevelDB's table reader and compares each entry with ours.
 *
 * LevelDB reads an uncompressed or Snappy file directly, and any other through chunk_file.h.
 *
 * Errors: ERR_CORRUPT if LevelDB rejects the table or the readers disagree; ERR_IO.
 */
#pragma once
#include "storage/sstable/sstable.h"

int cross_check_leveldb(env *e, sstable *t, err_info *err);
