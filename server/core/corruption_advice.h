/* corruption_advice.h: what to do about a corrupt SSTable that has stopped the start. That depends
 * on its table, of which the storage engine knows nothing. */
#pragma once
#include "base/errors.h"

/* If the error is about a corrupt SSTable, replaces the advice in its message. Returns the error's
 * code. */
int corruption_advise(const char *data_dir, err_info *err);
