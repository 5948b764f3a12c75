/* column_masks.h: masked columns (docs/operate/data-masking.md): the stored form of a mask, and its
 * evaluation.
 *
 * A mask is a function whose first argument is the column's value and whose other arguments are
 * constants. Roles without UNMASK get its result in place of the value.
 *
 * Owner:  results live in the arena that is given, and point into the schema.
 * Thread: any worker; immutable once made.
 * Format: column_mask.call is a blob in text form: vint length and the name of a native function or
 *         the signature of a user-defined one; then each constant as a nullable value.
 */
#pragma once
#include "cql/terms/term.h"

typedef struct mask {
    const char *keyspace;
    signature as;      /* the first argument is the column */
    const bytes *args; /* as.n_args of them; the first is unused */
    /* Neither is set if the function no longer exists. */
    const function *native;
    const function_def *user;
    const struct script *script; /* of `user`, after masks_compile; NULL: it does not compile */
} mask;

/* The table that has the masks and the permissions of t: its base table, or t itself. */
const table *masks_owner(const schema *s, const table *t);
/* Returns the stored mask of a column of t, which may be a view, or NULL if it is not masked. */
const char *masks_find(const schema *s, const table *t, bytes column_name);

const char *mask_encode(const mask *m, arena *a);
mask mask_decode(const keyspace *ks, const type *column_type, const char *call, arena *a);
/* "system.mask_inner(1, null)" */
const char *mask_text(const mask *m, arena *a);
/* Whether the user-defined function masks a column of t. */
bool masks_use_function(const table *t, const signature *f, arena *a);
/* Whether adding to the value of a masked column can make its mask show what it hid before.
 * mask_outer hides only the last characters, and a user-defined mask may do the same. */
bool mask_may_uncover(const table *t, const column *c, arena *a);

/* The masks of one table, ready to run. */
typedef struct masks {
    const mask **of;  /* by the column's ordinal; NULL: it is not masked */
    bool in_key;      /* a column of the primary key is masked */
    bool keeps_nulls; /* in a CDC log, a null means that the column was not changed */
} masks;
/* *ret is NULL if the table has no masked columns. Errors: those of request_checkpoint. */
int co_fn masks_compile(const request *rq, const schema *s, const table *t, const masks **ret);
/* Masks a value of the column according to x->masks, which must be set. An error never quotes the
 * value. */
int co_fn masks_apply(exec *x, const column *col, bytes *value);

/* Whether a statement or a name may refer to a masked table. The text need not parse. */
bool masks_are_mentioned(const schema *s, bytes text);
/* A statement as other roles may see it: without_passwords, and without_literals if it may refer to
 * a masked table. */
const char *without_secrets(const schema *s, const char *text, arena *a);
