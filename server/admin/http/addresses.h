/* addresses.h: which IP addresses belong to this machine. */
#pragma once
#include <stdbool.h>

bool address_is_own(const char *ip);
