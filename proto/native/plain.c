/* SASL PLAIN (RFC 4616), which is how drivers send names and passwords. */
#include "base/must.h"
#include "proto/native/native.h"

int native_read_plain(bytes token, bytes *ret_name, bytes *ret_password, err_info *e)
{
    bytes parts[3] = {BYTES_EMPTY, BYTES_EMPTY, BYTES_EMPTY}; /* who is acted for, name, password */
    unsigned n = 0;
    for (size_t from = 0, i = 0; i <= token.n && n < ARRAY_LEN(parts); i++)
        if (i == token.n || !token.p[i]) {
            parts[n++] = bytes_of(token.p + from, i - from);
            from = i + 1;
        }
    if (!parts[1].n)
        return err_set(e, ERR_BAD_CREDENTIALS, "Authentication ID must not be null");
    if (!parts[2].n)
        return err_set(e, ERR_BAD_CREDENTIALS, "Password must not be null");
    if (parts[2].p + parts[2].n != token.p + token.n)
        return err_set(e, ERR_BAD_CREDENTIALS, "The name and the password cannot contain NUL");
    *ret_name = parts[1];
    *ret_password = parts[2];
    return 0;
}
