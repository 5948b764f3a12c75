#include "cql/auth/auth.h"
