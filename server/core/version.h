/* version.h: the versions of Cassandra and of its protocols that clients may expect. */
#pragma once
#include "base/version.h"

#define ILION_RELEASE_VERSION "5.0.9" /* also the default of the key release_version */
#define ILION_CQL_VERSION "3.4.7"
#define ILION_THRIFT_VERSION "19.39.0"
#define ILION_NATIVE_VERSION "5"
