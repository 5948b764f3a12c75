/* protections.h: the settings that protect a node and its data, which all members should share.
 *
 * A node reports them to the others, with the time and the subjects of their last change. So the
 * verdict can tell a rolling change from a node that was set up wrongly, which has never had other
 * values.
 *
 * Thread: worker 0. Format: docs/internals/formats.md, "kept settings and restarts".
 */
#pragma once
#include "server/core/node.h"

/* Nodes store and send these numbers. */
typedef enum protection_subject {
    PROTECTS_LOGINS,
    PROTECTS_PERMISSIONS,
    PROTECTS_ENCRYPTION,
    PROTECTS_AUDIT_LOGS,
    PROTECTS_BACKUPS,
} protection_subject;

typedef struct protection {
    const char *key; /* in cassandra.yaml */
    protection_subject subject;
    bool is_private; /* compared only as set or unset; the value may differ or be secret */
    bool is_vital; /* its removal opens the whole cluster, so that never counts as a rolling change
                    */
} protection;

/* All protections, grouped by subject. A NULL key ends the array. */
extern const protection protections[];

/* Lists the security settings that differ from their defaults, as "key: value" lines. */
const char *protections_text(const config *c, arena *a);
/* Returns the value of a security setting in a text from protections_text, or NULL if it has its
 * default. Any release may have written the text. */
const char *protections_find(const char *text, const protection *p, arena *a);
/* Stores the security settings if they differ from those of the last start, and sets
 * n->protections_change to when and what they last changed. A failure only makes the next start see
 * the change again. */
void co_fn protections_record(node *n);
