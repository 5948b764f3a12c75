/* Failed logins in the log. In each period, one address and name get one line, and all together at
 * most LINES_MAX. The next line reports how many failures were left out. */
#include "base/unicode.h"
#include "cql/auth/auth.h"

enum { PERIOD_US = 10000000, LINES_MAX = 100, NAME_BYTES_SHOWN = 128 };

const char *login_name_text(bytes name, arena *a)
{
    size_t n = name.n < NAME_BYTES_SHOWN ? name.n : NAME_BYTES_SHOWN;
    while (n && n < name.n && (name.p[n] & 0xc0) == 0x80)
        n--;
    buf text = {0};
    unicode_put_printable(&text, bytes_of(name.p, n), "");
    buf_str(&text, n < name.n ? "..." : "");
    return buf_finish_str(&text, a);
}

static bool takes_line(login_log *l, unsigned bucket, int64_t now_us)
{
    if (now_us >= l->period_end_us) {
        l->period_end_us = now_us + PERIOD_US;
        l->lines = 0;
        memset(l->logged, 0, sizeof l->logged);
    }
    if (l->logged[bucket] || l->lines == LINES_MAX)
        return false;
    l->logged[bucket] = true;
    l->lines++;
    return true;
}

void cql_log_failed_login(cql *q, const request *rq, bytes name)
{
    auth *a = q->auth;
    const unsigned bucket = auth_ticket(a, rq, name).name;
    pthread_mutex_lock(&a->lock);
    const bool logs = takes_line(&a->failures, bucket, env_mono_us(rq->env));
    const uint64_t omitted = a->failures.omitted;
    a->failures.omitted = logs ? 0 : omitted + 1;
    pthread_mutex_unlock(&a->lock);
    if (!logs)
        return;
    log_warn(rq->env->log, "Failed login as '%s' from %s: %s%s", login_name_text(name, rq->arena),
             rq->client ? rq->client : "this node", rq->err->text,
             omitted ? arena_printf(rq->arena, " (%llu earlier failed logins were not logged)",
                                    (unsigned long long)omitted)
                     : "");
}
