/* addresses.h: which IP addresses belong to this machine. */
#pragma once
#include <stdbool.h>

/* Whether a network interface has exactly this address. */
bool address_is_of_interface(const char *ip);
/* The same, or any loopback address. */
bool address_is_own(const char *ip);
