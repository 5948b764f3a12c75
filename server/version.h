/* version.h: the versions of Cassandra and of its protocols that clients may expect. */
#pragma once
#include "base/version.h"

#define ILION_RELEASE_VERSION "4.1.3"
#define ILION_CQL_VERSION "3.4.6"
#define ILION_THRIFT_VERSION "19.39.0"
#define ILION_NATIVE_VERSION "5"
