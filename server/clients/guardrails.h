/* guardrails.h: the node's guardrails, from the configuration and from nodetool.
 *
 * Statements and SSTable writers use n->guardrails without a lock, so a replaced set is kept until
 * the node ends.
 *
 * Thread: worker 0.
 */
#pragma once
#include "server/core/node.h"

typedef struct guardrail_sets guardrail_sets;
/* Sets n->guardrails. */
guardrail_sets *guardrails_new(node *n);
guardrail_sets *guardrails_free(guardrail_sets *all);
/* The current set; NULL if it has nothing that statements must check. */
const guardrails *guardrails_for_statements(const node *n);
/* The node's configuration with the current guardrails. */
const config *guardrails_config(const node *n);
/* Changes guardrails until the next start (see config_change_guardrails), and logs the changes. */
int guardrails_change(node *n, const config_property *changes, size_t count, err_info *err);
