#include "cql/auth/access.h"
