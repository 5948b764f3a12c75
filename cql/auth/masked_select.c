/* SELECT from a table with masks, and paging where its primary key is masked.
 *
 * A paging state holds the key of the last row, and a forged one compares keys with a guess. So a
 * role without UNMASK gets the state encrypted and authenticated (AES-SIV). The key is stored in
 * system_auth, because the next page may be requested from another node. Nodes that find no key at
 * the same time create one each, and all of them stay valid.
 *
 * Format: u8 SEALED, key id, nonce, then encrypted: the state as vbytes, padded with zeros.
 */
#include <nettle/siv-cmac.h>

#include "cql/auth/auth.h"
#include "cql/select/select.h"
#include "cql/terms/column_masks.h"
#include "runtime/secret.h"

enum {
    SEALED = 0x80, /* no version of cursor.h */
    ID_BYTES = sizeof((paging_key *)0)->id,
    NONCE_BYTES = 8,
    HEAD_BYTES = 1 + ID_BYTES + NONCE_BYTES,
    PADDED_TO = 128, /* hides the length of short keys */
};

/* ---- keys ---- */

static int co_fn create_key(exec *x, paging_key *ret)
{
    const bytes values[] = {bytes_of(ret->id, ID_BYTES), bytes_of(ret->secret, sizeof ret->secret)};
    env_secret(x->rq.env, ret->id, ID_BYTES);
    env_secret(x->rq.env, ret->secret, sizeof ret->secret);
    ret->exists = true;
    return auth_query(x->q, &x->rq,
                      "INSERT INTO system_auth.ilion_paging_keys (id, secret) VALUES (?, ?)",
                      VALUES(values), NULL);
}

#define KEYS "SELECT id, secret FROM system_auth.ilion_paging_keys "

static int co_fn read_key(exec *x, bytes id, paging_key *ret)
{
    cql_result found;
    int r = id.p ? auth_query(x->q, &x->rq, KEYS "WHERE id = ?", VALUE(id), &found)
                 : auth_query(x->q, &x->rq, KEYS "LIMIT 1", NO_VALUES, &found);
    ret->exists = r == 0 && found.n_rows && found.values[0].n == ID_BYTES &&
                  found.values[1].n == sizeof ret->secret;
    if (!ret->exists)
        return r < 0 || id.p ? r : create_key(x, ret);
    memcpy(ret->id, found.values[0].p, ID_BYTES);
    memcpy(ret->secret, found.values[1].p, sizeof ret->secret);
    return 0;
}

/* id null: any key. */
static int co_fn find_key(exec *x, bytes id, paging_key *ret)
{
    auth *a = x->q->auth;
    pthread_mutex_lock(&a->lock);
    *ret = a->paging_key;
    pthread_mutex_unlock(&a->lock);
    if (ret->exists && (!id.p || bytes_eq(id, bytes_of(ret->id, ID_BYTES))))
        return 0;
    int r = read_key(x, id, ret);
    pthread_mutex_lock(&a->lock);
    if (r == 0 && ret->exists)
        a->paging_key = *ret;
    pthread_mutex_unlock(&a->lock);
    return r;
}

/* ---- states ---- */

static int co_fn seal(exec *x, bytes *state)
{
    paging_key key;
    int r = find_key(x, BYTES_NULL, &key);
    if (r < 0)
        return r;
    buf clear = {0};
    buf_vbytes(&clear, *state);
    while (clear.n % PADDED_TO)
        buf_u8(&clear, 0);
    const size_t n = clear.n + SIV_DIGEST_SIZE;
    uint8_t *out = arena_alloc(x->rq.arena, HEAD_BYTES + n), *nonce = out + 1 + ID_BYTES;
    out[0] = SEALED;
    memcpy(out + 1, key.id, ID_BYTES);
    put_be64(nonce, env_random(x->rq.env));
    const bytes table_id = uuid_bytes(&x->s->table->id);
    struct siv_cmac_aes128_ctx cipher;
    siv_cmac_aes128_set_key(&cipher, key.secret);
    siv_cmac_aes128_encrypt_message(&cipher, NONCE_BYTES, nonce, table_id.n, table_id.p, n,
                                    out + HEAD_BYTES, clear.p);
    buf_done(&clear);
    *state = bytes_of(out, HEAD_BYTES + n);
    return 0;
}

static int refuse_state(exec *x)
{
    return err_set(x->rq.err, ERR_PROTOCOL, "Invalid value for the paging state");
}

static int co_fn unseal(exec *x, bytes *state)
{
    paging_key key;
    if (state->n <= HEAD_BYTES + SIV_DIGEST_SIZE || *state->p != SEALED)
        return refuse_state(x);
    int r = find_key(x, bytes_of(state->p + 1, ID_BYTES), &key);
    if (r < 0 || !key.exists)
        return r < 0 ? r : refuse_state(x);
    const size_t n = state->n - HEAD_BYTES - SIV_DIGEST_SIZE;
    uint8_t *clear = arena_alloc(x->rq.arena, n);
    const bytes table_id = uuid_bytes(&x->s->table->id);
    struct siv_cmac_aes128_ctx cipher;
    siv_cmac_aes128_set_key(&cipher, key.secret);
    if (!siv_cmac_aes128_decrypt_message(&cipher, NONCE_BYTES, state->p + 1 + ID_BYTES, table_id.n,
                                         table_id.p, n, clear, state->p + HEAD_BYTES))
        return refuse_state(x);
    reader in = reader_of(bytes_of(clear, n));
    *state = rd_vbytes(&in);
    return 0;
}

int co_fn execute_masked_select(exec *x, cql_result *ret)
{
    const bool seals = x->masks && x->masks->in_key;
    const query *given = x->query;
    query opened = *given;
    select_plan plan = *x->s->select;
    plan.plain &= !x->masks; /* the projector copies values as they are stored */
    bytes *state = &opened.paging_state;
    int r = state->p && (seals || (state->n && *state->p == SEALED)) ? unseal(x, state) : 0;
    x->query = &opened;
    if (r == 0)
        r = execute_select(x, &plan, ret);
    x->query = given;
    return r == 0 && seals && ret->paging_state.p ? seal(x, &ret->paging_state) : r;
}
