#include "runtime/tls.h"

#include "runtime/env_ops.h"

int tls_new(env *e, const tls_options *o, tls **ret, err_info *err)
{
    return e->ops->tls_new ? e->ops->tls_new(e, o, ret, err)
                           : err_set(err, ERR_NOT_SUPPORTED, "TLS is not available");
}

tls *tls_free(tls *t)
{
    if (t)
        t->env->ops->tls_free(t);
    return NULL;
}

int tls_reload(tls *t, err_info *err)
{
    return t->env->ops->tls_reload(t, err);
}

certificate_list tls_list_certificates(tls *t, arena *a)
{
    return t->env->ops->tls_list_certificates(t, a);
}

int co_fn stream_secure(stream *s, tls *t, tls_side side, int64_t deadline, err_info *err)
{
    return s->env->ops->stream_secure(s, &(tls_handshake){t, side, deadline, err});
}

bool stream_is_secure(stream *s, const char **ret_protocol, const char **ret_cipher)
{
    return s->env->ops->stream_is_secure &&
           s->env->ops->stream_is_secure(s, ret_protocol, ret_cipher);
}

bool stream_is_certified_for(stream *s, const char *ip)
{
    return s->env->ops->stream_is_certified_for && s->env->ops->stream_is_certified_for(s, ip);
}

bytes stream_certified_name(stream *s, arena *a)
{
    return s->env->ops->stream_certified_name ? s->env->ops->stream_certified_name(s, a)
                                              : BYTES_NULL;
}

bytes stream_certified_uri(stream *s, const char *prefix, arena *a)
{
    return s->env->ops->stream_certified_uri ? s->env->ops->stream_certified_uri(s, prefix, a)
                                             : BYTES_NULL;
}
