/* secret.h: cryptographic keys. */
#pragma once
#include "runtime/env.h"
#include "runtime/tls/keys.h"

/* Random bytes, which env_random is too predictable for. A simulation takes them from its seed. */
void env_secret(env *e, uint8_t *ret, size_t n);
/* ERR_CONFIG: the module cannot be loaded. */
int env_load_keys(env *e, const key_engine **ret, err_info *err);
