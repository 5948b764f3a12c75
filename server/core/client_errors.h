/* client_errors.h: the kinds by which errors that are sent to clients are counted. */
#pragma once

typedef enum client_error {
    CLIENT_ERROR_READ_TIMEOUT,
    CLIENT_ERROR_WRITE_TIMEOUT,
    CLIENT_ERROR_UNAVAILABLE,
    CLIENT_ERROR_READ_FAILURE,
    CLIENT_ERROR_WRITE_FAILURE,
    CLIENT_ERROR_OVERLOADED,
    CLIENT_ERROR_SERVER,
    /* From here on the request is the cause, not the cluster. */
    CLIENT_ERROR_INVALID,
    CLIENT_ERROR_AUTHENTICATION,
    CLIENT_ERROR_UNAUTHORIZED,
    CLIENT_ERROR_UNPREPARED,
    CLIENT_ERROR_NOT_FOUND,
    CLIENT_ERROR_KINDS
} client_error;

client_error client_error_of(int code);           /* code: an err_t */
const char *client_error_name(client_error kind); /* "read_timeout" */
