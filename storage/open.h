/* open.h: what opening a node's storage and looking at one at rest (offline/) share. */
#pragma once
#include "storage/core/parts.h"
#include "storage/files/manifest.h"

storage *open_new(env *e, const storage_options *o); /* nothing on the disk was looked at yet */
storage *open_at_rest(env *e, const char *data_dir, manifest *m); /* to look at files; takes m */
void open_free(storage *s);
/* Opens the files that the manifest names of a table. */
int co_fn open_sstables(storage *s, const manifest_table *mt, err_info *err);
