/* guardrails.h: the configured guardrails, for cql_limits. */
#pragma once
#include "config/config.h"
#include "cql/guardrails.h"

/* NULL when there is no guardrail at all. The result borrows from the configuration; free() it. */
guardrails *guardrails_new(const config *c);
