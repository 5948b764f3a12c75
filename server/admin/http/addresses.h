/* addresses.h: which IP addresses belong to this machine. */
#pragma once
#include <stdbool.h>
#include <stddef.h>

/* Whether a network interface has exactly this address. */
bool address_is_of_interface(const char *ip);
/* Whether a network interface has this address, or it is a loopback address. */
bool address_is_own(const char *ip);
/* Writes the name of the network interface that has this address, or "" if none has it. */
void address_get_interface(const char *ip, char *ret_name, size_t cap);
