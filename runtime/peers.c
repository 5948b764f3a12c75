#include "runtime/peers.h"

#include "runtime/env_ops.h"

bool env_has_address(env *e, const char *ip)
{
    return e->ops->has_address(e, ip);
}

bool stream_peer_is_local(stream *s)
{
    const struct env_ops *ops = s->env->ops;
    if (s->forwarded || !ops->stream_peer_is_local)
        return env_has_address(s->env, s->peer_ip);
    return ops->stream_peer_is_local(s);
}

peer_standing co_fn stream_peer_standing(stream *s)
{
    const struct env_ops *ops = s->env->ops;
    if (!stream_peer_is_local(s))
        return PEER_REMOTE;
    if (s->forwarded)
        return PEER_LOCAL_USER;
    return !ops->stream_peer_is_operator || ops->stream_peer_is_operator(s) ? PEER_OPERATOR
                                                                            : PEER_LOCAL_USER;
}
