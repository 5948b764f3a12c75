/* The elements of lists, sets and maps. */
#include "cql/script/tree.h"
