/* index_options.h: the options of SASI and SAI indexes.
 *
 * Thread: pure functions.
 */
#pragma once
#include "model/index/analyzer.h"
#include "model/schema/schema.h"

/* The following functions need the index's options, column and target to be set. */

/* Returns the index's analyzer, or NULL if values are indexed as they are. Accepts any options that
 * an earlier release has stored. */
const analyzer *index_options_analyzer(const index_def *ix, arena *a);
/* Validates the options of a new index. Fails with ERR_CONFIG or ERR_INVALID. Sets *ret_warning to
 * a message about options that have no effect, or to NULL if there are none. */
int index_options_check(const index_def *ix, arena *a, const char **ret_warning, err_info *err);
bool index_options_are_sai(options o);
/* Whether it is an SAI index with text options, which the operator `:` needs. */
bool index_options_analyze(const index_def *ix);
/* Whether it is an SAI index with the option index_analyzer. */
bool index_has_named_analyzer(const index_def *ix);

static inline bool index_tokenizes(const index_def *ix)
{
    return ix->analyzer && ix->analyzer->tokenizer;
}

/* A legacy index has this option if it was created as ScyllaDB's local index, ON t((p), v). It
 * changes only how the index is described, and what counts as its duplicate. */
#define INDEX_OPTION_LOCAL "local"

static inline bool index_is_local(const index_def *ix)
{
    return !ix->ordered && options_get(ix->options, INDEX_OPTION_LOCAL);
}

static inline bool type_is_text(const type *t)
{
    return t->kind == TYPE_TEXT || t->kind == TYPE_ASCII;
}

/* The type of what an index stores; for a map's entries, that of the key. */
static inline const type *index_term_type(const index_def *ix)
{
    const type *t = ix->column->type;
    return ix->target == INDEX_VALUE                           ? t
           : ix->target == INDEX_VALUES && t->kind == TYPE_MAP ? t->args[1]
                                                               : t->args[0];
}
