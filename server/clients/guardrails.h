/* guardrails.h: what the configuration forbids clients, for cql_limits. */
#pragma once
#include "cql/guardrails.h"
#include "server/config/config.h"

/* Fills room, which borrows from the configuration; NULL when there is no guardrail at all. */
const guardrails *guardrails_configured(const config *c, guardrails *room);
