/* call.h: one request of the binary protocol under way; between request.c and login.c. */
#pragma once
#include "server/native/connection.h"

typedef struct native_call {
    native_connection *c;
    const native_header *h;
    request *rq;
    native_request q;
    struct audit_request *audit; /* NULL: neither audited nor traced */
    bytes new_metadata_id; /* of an EXECUTE: the client knows other result columns; null: it does
                              not */
} native_call;

/* Begins the response; native_finish ends it. */
size_t native_answer(native_call *r, native_opcode opcode, int flags);
/* The answer to STARTUP where clients have to log in. */
void native_ask_login(native_call *r);
int co_fn native_handle_login(native_call *r);
