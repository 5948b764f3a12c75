/* failure.c: see failure.h. */
#include "storage/core/failure.h"

#include "storage/core/parts.h"

/* A corrupt block is a matter of one file: the requests that need it fail, and find other replicas.
 * Only die and stop_paranoid take it for the whole disk. best_effort: read_files.c. */
void failure_note(storage *s, int code, const err_info *why)
{
    failure_policy p = s->o.disk_failure;
    must_be(s, STORAGE_MAGIC);
    must(code < 0);
    bool acts =
        p == POLICY_DIE || p == POLICY_STOP_PARANOID || (p == POLICY_STOP && code == ERR_IO);
    if ((code == ERR_IO || code == ERR_CORRUPT) && acts && s->o.on_failure)
        s->o.on_failure(s->o.failure_arg, p, why);
}

int failure_report(storage *s, int r, const err_info *why, err_info *err)
{
    if (r == 0)
        return 0;
    failure_note(s, r, why);
    if (err)
        *err = *why;
    return r;
}
