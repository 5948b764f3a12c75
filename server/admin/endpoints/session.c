/* session.c: the caller's role, and what it may do. */
#include "server/admin/endpoints/handlers.h"

int co_fn admin_session(admin_request *q)
{
    json_t *modify = access_refusal_json(q, MAY_MODIFY),
           *execute = access_refusal_json(q, MAY_EXECUTE);
    q->json = json_pack(
        "{s:s?, s:b, s:{s:o?, s:o?}}", "role", q->rq.user ? user_name(q->rq.user) : NULL, "logins",
        access_has_logins(q->node), "refused", "modify", modify, "execute", execute);
    return 0;
}
