/* corruption_advice.h: what to do about a corrupt SSTable that has stopped the start. That depends
 * on its table, of which the storage engine knows nothing. */
#pragma once
#include "base/errors.h"

/* Replaces the advice in the error, if it is such a one. Returns its code. */
int corruption_advise(const char *data_dir, err_info *err);
