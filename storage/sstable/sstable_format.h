/* sstable_format.h: the keys in a table of format 1
 * (docs/internals/formats.md, "SSTable format 1"). */
#pragma once

enum { SSTABLE_DATA = 0x01, SSTABLE_META = 0x02 };
#define SSTABLE_BLOOM "bloom"
#define SSTABLE_COLUMNS "columns"
#define SSTABLE_STATS "stats"
