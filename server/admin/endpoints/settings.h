/* settings.h: for endpoints that change settings by parameters of their own. */
#pragma once
#include "server/admin/request/request.h"
#include "server/operations/settings.h"

typedef struct setting_param {
    const char *name;
    setting setting; /* SETTINGS_N: the parameter is only checked */
    long least, most;
    long unit; /* the factor that converts the parameter to the setting's unit */
} setting_param;

/* Applies the parameters that the request has. If one is out of bounds, applies none. */
int request_set_numbers(admin_request *q, const setting_param *params, size_t n);
