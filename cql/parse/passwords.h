/* passwords.h: redaction of statements that are shown to anyone but their sender.
 *
 * Traces, logs, system tables and the audit log all take statement text through these functions.
 * The rules are listed in docs/operate/audit-log.md, "Passwords".
 *
 * Owner:  a result is the argument itself or lives in the arena.
 * Thread: any; pure. Time is linear in the length of the text.
 * Errors: none; the text need not be CQL or UTF-8.
 */
#pragma once
#include "base/arena.h"

#define PASSWORD_MASK "*******"

/* Longer statements are not parsed here, and are treated like mistyped ones. */
enum { REDACTED_PARSE_MAX = 64 << 10 };

/* The statement with every possible password masked. A statement that parses keeps its structure.
 * One that does not parse and may hold a password is cut after its leading keywords. */
const char *without_passwords(const char *text, arena *a);

/* Whether the statement or a value bound to it may be a password. An error message about such a
 * statement may quote it. */
bool may_hold_password(bytes text);

/* For the system log: a valid statement with `?` for each literal, and without comments. */
const char *without_literals(const char *text, arena *a);
