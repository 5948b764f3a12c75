/* open.h: the steps shared by opening a node's storage and inspecting one offline (offline/). */
#pragma once
#include "storage/core/parts.h"
#include "storage/files/manifest.h"

storage *open_new(env *e, const storage_options *o);              /* does not access the disk */
storage *open_at_rest(env *e, const char *data_dir, manifest *m); /* for inspection; takes over m */
void open_free(storage *s);
/* Opens the SSTables that the manifest lists for a table. */
int co_fn open_sstables(storage *s, const manifest_table *mt, err_info *err);
