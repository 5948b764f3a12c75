/* checker.h: does a history of reads and writes keep what was promised? Pure.
 *
 * A history is what clients saw: each operation on one key, when it began and when its answer came.
 * Every write (or delete) of a key has its own version, and versions decide, as timestamps do: the
 * highest wins. A read tells the version of the value that it saw, or 0 for none. It breaks the
 * promise when
 *   - it saw a version that nobody had begun to write (invented), or a deleted one's number;
 *   - it saw less than it must: the highest version among the writes acknowledged before it began
 *     (lost), or, if reads are monotonic, among those that reads answered before it began saw
 *     (stale). "None" counts as the version of any delete begun before the read ended.
 * Writes without an acknowledgement may have happened or not, at any time after they began; reads
 * without an answer say nothing, and are left out.
 *
 * An operation binds a read if some copy must have met both: with three copies, one that took part
 * in two of them binds reads of two or more, one of all three binds every read.
 *
 * What a node may lose is told with history_forget: in periodic mode, a power failure takes writes
 * that were not synced yet; in the others, what was read before it was acknowledged.
 *
 * Owner:  embeds; history_done() releases it.
 * Thread: one at a time.
 */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/vec.h"

typedef enum op_kind { OP_READ_VALUE, OP_WRITE_VALUE, OP_DELETE_VALUE } op_kind;

#define UNANSWERED INT64_MAX
#define NOT_FORGOTTEN INT64_MAX

typedef struct operation {
    op_kind kind;
    uint32_t key;
    unsigned copies; /* that took part, at least */
    int64_t version; /* written, or seen */
    int64_t begin_us, end_us;
    int64_t forgotten_us; /* binds nobody who begins from then on; the history's own */
} operation;

/* Of operations on keys in [from, to), begun by now_us and answered later than since_us, or not yet
 * (the answer may be on its way): they bind only readers that began before now_us. */
typedef struct loss {
    uint32_t from, to;
    bool only_reads;
    int64_t since_us, now_us;
} loss;

typedef struct history {
    unsigned copies; /* of every key */
    vec(operation) ops;
    vec(loss) losses;
} history;

void history_done(history *h);
/* One that ended, or a write that begins (end_us: UNANSWERED). Returns its index, for history_end.
 */
size_t history_record(history *h, const operation *o);
/* The write was acknowledged. */
void history_end(history *h, size_t op, int64_t now_us);
void history_forget(history *h, const loss *l);

typedef enum verdict { HISTORY_HOLDS, HISTORY_INVENTED, HISTORY_LOST, HISTORY_STALE } verdict;

typedef struct finding {
    verdict verdict;
    operation read;  /* which breaks the promise */
    operation bound; /* lost, stale: what it should have seen */
} finding;

/* The first read (by its begin) that breaks the promise. */
verdict history_check(const history *h, bool monotonic_reads, finding *ret);
const char *verdict_name(verdict v);
