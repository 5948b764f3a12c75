/* home.h: the shells' files in the user's home directory. */
#pragma once

/* A path in ~/.cassandra, for free(); creates that directory. NULL: there is no home directory. */
char *home_file(const char *name);
