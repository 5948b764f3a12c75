/* home.h: the shells' files in the user's home directory. */
#pragma once

/* Returns the path of a file in ~/.cassandra, and creates that directory. The caller frees the
 * path. Returns NULL if there is no home directory. */
char *home_file(const char *name);
