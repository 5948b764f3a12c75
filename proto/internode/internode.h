/* internode.h: what nodes say to each other on storage_port: handshake, frames, bodies.
 *
 * A connection opens with a hello of the side that connected and an answer (welcome or refusal).
 * Both carry the range of protocol versions that a node speaks; the answer names the one to use,
 * so a newer node talks to an older one. Bodies end with room: what a newer node appends to a
 * hello or an answer is skipped. An answer that is a challenge gets proofs, and another answer
 * follows. Then both sides send frames.
 *
 * Owner:  pure functions; what is read are slices of the input, arrays are the arena's.
 * Errors: ERR_EOF: more input is needed; ERR_PROTOCOL, ERR_CORRUPT (bad CRC), ERR_TOO_LARGE.
 * Format: docs/internals/formats.md, "internode".
 */
#pragma once
#include "base/arena.h"
#include "base/buf.h"
#include "base/errors.h"
#include "base/uuid.h"
#include "model/consistency.h"
#include "model/key.h"
#include "model/mutation.h"
#include "model/paxos.h"
#include "model/token.h"

/* A node speaks the protocol versions of its own release and of the previous one. */
enum {
#define RELEASE(name, version, net_version, protocol) name##_PROTOCOL = (protocol),
#include "base/releases.def"
#undef RELEASE
    INTERNODE_VERSION_END,
    INTERNODE_VERSION_MAX = INTERNODE_VERSION_END - 1,
    INTERNODE_VERSION_MIN = INTERNODE_VERSION_MAX - 1
};

enum {
    INTERNODE_HEADER = 28,          /* of a frame */
    INTERNODE_GREETING = 16,        /* fixed part of hello and answer */
    INTERNODE_GREETING_MAX = 4096,  /* their body */
    INTERNODE_BODY_MAX = 256 << 20, /* with its context */
    INTERNODE_CONTEXT_MAX = UINT8_MAX,
    INTERNODE_ADDRESS_MAX = 45, /* a textual IP */
    INTERNODE_NONCE = 16,
    INTERNODE_PROOFS_MAX = 4,
};

/* ---- verbs ---- */

/* What the receiver of a verb does. */
typedef enum verb_work {
    WORK_CONTROL, /* touches no rows of a client's request */
    WORK_WRITE,   /* stores rows for a client's request */
    WORK_READ,    /* depends on its stored rows, for a client's request */
    WORK_STREAM   /* reads its stored rows in bulk */
} verb_work;

/* Which nodes may send a verb. A node that has missed a ring change (gossip/ring.h, barred) would
 * count the wrong replicas, so it may send only the verbs by which it catches up, and those whose
 * meaning does not depend on who owns a token. */
typedef enum verb_sender { FROM_CURRENT_RING, FROM_ANY_RING } verb_sender;

/* X(name, number on the wire, name in logs and traces, verb_work, verb_sender). Numbers are never
 * reused; 19, 32, 33 and 64 are retired. */
#define INTERNODE_VERBS(X)                                                                         \
    X(VERB_GOSSIP_SYN, 1, "GOSSIP_DIGEST_SYN", WORK_CONTROL, FROM_ANY_RING)                        \
    X(VERB_GOSSIP_ACK, 2, "GOSSIP_DIGEST_ACK", WORK_CONTROL, FROM_ANY_RING)                        \
    X(VERB_GOSSIP_ACK2, 3, "GOSSIP_DIGEST_ACK2", WORK_CONTROL, FROM_ANY_RING)                      \
    X(VERB_GOSSIP_SHUTDOWN, 4, "GOSSIP_SHUTDOWN", WORK_CONTROL, FROM_ANY_RING)                     \
    X(VERB_ECHO, 5, "ECHO", WORK_CONTROL, FROM_ANY_RING)                                           \
    X(VERB_MUTATION, 16, "MUTATION", WORK_WRITE, FROM_CURRENT_RING)                                \
    X(VERB_READ_REPAIR, 17, "READ_REPAIR", WORK_WRITE, FROM_CURRENT_RING)                          \
    X(VERB_READ, 18, "READ", WORK_READ, FROM_CURRENT_RING)                                         \
    X(VERB_RANGE_READ, 20, "RANGE_SLICE", WORK_READ, FROM_CURRENT_RING)                            \
    X(VERB_TRUNCATE, 21, "TRUNCATE", WORK_WRITE, FROM_CURRENT_RING)                                \
    X(VERB_COUNTER_MUTATION, 22, "COUNTER_MUTATION", WORK_READ, FROM_CURRENT_RING)                 \
    X(VERB_PARTITION_RATE, 23, "PARTITION_RATE", WORK_CONTROL, FROM_CURRENT_RING)                  \
    X(VERB_DENYLIST_RELOAD, 24, "DENYLIST_RELOAD", WORK_CONTROL, FROM_ANY_RING)                    \
    X(VERB_STREAM_READ, 65, "STREAM_READ", WORK_STREAM, FROM_ANY_RING)                             \
    X(VERB_FORWARD, 66, "FORWARD", WORK_CONTROL, FROM_CURRENT_RING)                                \
    X(VERB_READ_HASH, 68, "READ_DIGEST", WORK_READ, FROM_CURRENT_RING)                             \
    X(VERB_STREAM_SIZE, 69, "STREAM_SIZE", WORK_STREAM, FROM_ANY_RING)                             \
    X(VERB_STREAM_SECTIONS, 70, "STREAM_SECTIONS", WORK_STREAM, FROM_ANY_RING)                     \
    X(VERB_CHANGE_VOTE, 72, "CHANGE_VOTE", WORK_CONTROL, FROM_ANY_RING)                            \
    X(VERB_CHANGE_TELL, 73, "CHANGE_TELL", WORK_CONTROL, FROM_ANY_RING)                            \
    X(VERB_CHANGE_TAKE, 74, "CHANGE_TAKE", WORK_CONTROL, FROM_ANY_RING)                            \
    X(VERB_HINTS_TAKE, 75, "HINTS_TAKE", WORK_CONTROL, FROM_ANY_RING)                              \
    X(VERB_TOKENS_CLAIM, 76, "TOKENS_CLAIM", WORK_CONTROL, FROM_ANY_RING)                          \
    X(VERB_REPAIR_DIGEST, 80, "VALIDATION", WORK_STREAM, FROM_ANY_RING)                            \
    X(VERB_REPAIRED, 81, "REPAIRED", WORK_CONTROL, FROM_CURRENT_RING)                              \
    X(VERB_REPAIR_ROUND, 82, "REPAIR_ROUND", WORK_STREAM, FROM_CURRENT_RING)                       \
    X(VERB_REPAIR_CHANGES, 83, "REPAIR_CHANGES", WORK_STREAM, FROM_CURRENT_RING)                   \
    X(VERB_REPAIR_MARK, 84, "REPAIR_MARK", WORK_CONTROL, FROM_CURRENT_RING)                        \
    X(VERB_REPAIR_CLOCK, 85, "REPAIR_CLOCK", WORK_CONTROL, FROM_ANY_RING)                          \
    X(VERB_CORRUPT_TIMES, 86, "CORRUPT_TIMES", WORK_CONTROL, FROM_ANY_RING)                        \
    X(VERB_RANGES_HELD, 87, "RANGES_HELD", WORK_CONTROL, FROM_ANY_RING)                            \
    X(VERB_WRITES_MISSED, 88, "WRITES_MISSED", WORK_CONTROL, FROM_CURRENT_RING)                    \
    X(VERB_ROWS_LOST, 89, "ROWS_LOST", WORK_CONTROL, FROM_ANY_RING)                                \
    X(VERB_PAXOS_PREPARE, 90, "PAXOS_PREPARE", WORK_READ, FROM_CURRENT_RING)                       \
    X(VERB_PAXOS_PROPOSE, 91, "PAXOS_PROPOSE", WORK_READ, FROM_CURRENT_RING)                       \
    X(VERB_PAXOS_TURN, 92, "PAXOS_TURN", WORK_CONTROL, FROM_CURRENT_RING)                          \
    X(VERB_TRANSACTION_PAUSE, 93, "TRANSACTION_PAUSE", WORK_CONTROL, FROM_CURRENT_RING)            \
    X(VERB_SCHEMA_LOCK, 96, "SCHEMA_LOCK", WORK_CONTROL, FROM_ANY_RING)                            \
    X(VERB_SCHEMA_STATE, 97, "SCHEMA_STATE", WORK_CONTROL, FROM_ANY_RING)                          \
    X(VERB_SCHEMA_CHANGE, 98, "SCHEMA_CHANGE", WORK_CONTROL, FROM_ANY_RING)                        \
    X(VERB_SCHEMA_FETCH, 100, "SCHEMA_FETCH", WORK_CONTROL, FROM_ANY_RING)                         \
    X(VERB_SCHEMA_HAS_ROWS, 101, "SCHEMA_HAS_ROWS", WORK_CONTROL, FROM_ANY_RING)                   \
    X(VERB_SCHEMA_PLACE_ROWS, 102, "SCHEMA_PLACE_ROWS", WORK_CONTROL, FROM_ANY_RING)               \
    X(VERB_NEAREST, 104, "VECTOR_SEARCH", WORK_READ, FROM_CURRENT_RING)                            \
    X(VERB_INDEX_PLAN, 105, "INDEX_PLAN", WORK_READ, FROM_CURRENT_RING)                            \
    X(VERB_PEER_REPORT, 112, "PEER_REPORT", WORK_CONTROL, FROM_ANY_RING)                           \
    X(VERB_MANAGEMENT, 113, "MANAGEMENT", WORK_CONTROL, FROM_ANY_RING)                             \
    X(VERB_SECRET_STATE, 114, "SECRET_STATE", WORK_CONTROL, FROM_ANY_RING)                         \
    X(VERB_SECRET_OFFER, 115, "SECRET_OFFER", WORK_CONTROL, FROM_ANY_RING)                         \
    X(VERB_OPERATION, 120, "BACKUP", WORK_CONTROL, FROM_CURRENT_RING)                              \
    X(VERB_RESTORE_PIECE, 121, "RESTORE_PIECE", WORK_STREAM, FROM_CURRENT_RING)

typedef enum verb {
#define X(name, number, ...) name = number,
    INTERNODE_VERBS(X)
#undef X
        VERBS = 128 /* room of tables by verb */
} verb;

typedef struct verb_info {
    const char *name;
    verb_work work;
    verb_sender sender;
} verb_info;
/* An unknown verb has no name, and is accepted only from the current ring. */
const verb_info *verb_describe(unsigned v);
static inline const char *verb_name(unsigned v)
{
    return verb_describe(v)->name;
}

/* ---- handshake ---- */
typedef enum internode_purpose {
    PURPOSE_MESSAGES = 0,
    PURPOSE_STREAM =
        1 /* the same frames, of verbs whose replies are long: nothing waits for them */
} internode_purpose;
static inline internode_purpose verb_purpose(verb v)
{
    return verb_describe(v)->work == WORK_STREAM ? PURPOSE_STREAM : PURPOSE_MESSAGES;
}

/* Which of its connections a node wants compressed (blocks.h). The numbers are on the wire. */
typedef enum internode_compression {
    COMPRESS_NO_LINKS = 0,
    COMPRESS_REMOTE_LINKS = 1,
    COMPRESS_ALL_LINKS = 2
} internode_compression;

typedef struct internode_hello {
    uint8_t version_min, version_max;
    internode_purpose purpose;
    partitioner partitioner;
    bytes cluster_name;
    bytes address; /* the sender's broadcast address */
    int32_t generation;
    uint32_t worker, workers; /* the sender's, and how many it has; zeros before release 0.5.0 */
    internode_compression compression; /* likewise; it needs `workers` */
    uint32_t dc_checksum;              /* with compression: CRC-32 of its data center's name */
    uint32_t tag_checksum;             /* with workers: CRC-32 of its cluster_tag; 0: none */
    bytes nonce;        /* with workers: INTERNODE_NONCE bytes if the sender can meet a challenge */
    uuid expected_host; /* with a nonce: that the sender's ring has at this address; zeros: none */
} internode_hello;

typedef struct internode_proof {
    uint8_t b[32];
} internode_proof;

typedef struct internode_proofs {
    internode_proof at[INTERNODE_PROOFS_MAX];
    unsigned n;
} internode_proofs;

typedef enum internode_verdict {
    VERDICT_WELCOME,
    VERDICT_VERSION,
    VERDICT_CLUSTER,
    VERDICT_PARTITIONER,
    VERDICT_ADDRESS, /* the address is the answering node's own */
    VERDICT_PURPOSE,
    VERDICT_BUSY,
    VERDICT_NEEDS_TLS,   /* the answering node would encrypt this link */
    VERDICT_CERTIFICATE, /* it is not for the address in the hello */
    VERDICT_CHALLENGE,
    VERDICT_UNTRUSTED
} internode_verdict;

typedef struct internode_answer {
    internode_verdict verdict;
    uint8_t version; /* to be spoken; of a refusal: the highest known */
    bytes address;
    int32_t generation;
    bytes reason;            /* a sentence, of a refusal */
    bool is_compressed;      /* what follows, in both directions; only if the hello asked for it */
    uuid host;               /* of the answering node; zeros: unknown */
    bool is_open_for_now;    /* the node admits everyone until all members have the secret */
    bytes nonce;             /* INTERNODE_NONCE bytes, in a challenge and only there */
    internode_proofs proofs; /* in a welcome: one, if a proof has fitted */
} internode_answer;

void internode_put_hello(buf *out, const internode_hello *h);
/* *ret_size: bytes taken from the input. ERR_PROTOCOL tells garbage at the first wrong byte. */
int internode_read_hello(bytes in, internode_hello *ret, size_t *ret_size, err_info *e);
void internode_put_answer(buf *out, const internode_answer *a);
int internode_read_answer(bytes in, internode_answer *ret, size_t *ret_size, err_info *e);
void internode_put_proofs(buf *out, const internode_proofs *p);
int internode_read_proofs(bytes in, internode_proofs *ret, size_t *ret_size, err_info *e);
/* The version that both speak, or 0. */
uint8_t internode_agree(uint8_t min, uint8_t max);

/* ---- frames ---- */
typedef enum internode_flags {
    FRAME_REPLY = 1,
    FRAME_ERROR = 2,  /* with REPLY: the body is an error */
    FRAME_ONE_WAY = 4 /* no reply is wanted */
} internode_flags;

/* The service level of a request. A replica divides its time for long requests by the shares. */
typedef struct internode_share {
    uint32_t level;     /* 0: the request has no service level */
    uint16_t shares;    /* 1 to 1,000 */
    uint16_t slowed_ms; /* how much longer the replica may delay the request for its level */
} internode_share;

typedef struct internode_frame {
    uint16_t verb; /* may be one that this node does not know */
    uint8_t flags;
    uint64_t id;         /* of the request; its reply repeats it */
    uint32_t timeout_ms; /* left to the deadline when it was sent; UINT32_MAX: none */
    /* The context. */
    bytes client; /* "ip:port" of whose request this is a part; null: nobody's */
    bytes trace;  /* id of the tracing session that it is a part of; null: none */
    /* Of rows that are handed on: the last truncation of their table that the sender knew when it
     * gathered them. Of a question for such rows: he insists on this one. 0: he does not say. */
    int64_t since_us;
    consistency cl; /* of a read: the level; ANY: the sender does not say */
    bytes body;
    bool may_use_reserve; /* as in a request */
    bool is_capped;       /* a read that needs much memory fails with ERR_OVERLOADED */
    internode_share share;
} internode_frame;

/* Appends a frame. */
void internode_put_frame(buf *out, const internode_frame *f);
/* One whole frame at the start of `in`. ERR_EOF: *ret_size says how many bytes it takes. */
int internode_read_frame(bytes in, internode_frame *ret, size_t *ret_size, err_info *e);

/* ---- bodies ----
 * READ, RANGE_READ, READ_HASH, STREAM_READ: a read command (model/read/read.h);
 * replies: a read result, or a digest. ECHO, GOSSIP_SHUTDOWN: empty. MUTATION, READ_REPAIR:
 * mutations; replies are empty. */

/* SYN: digests. ACK: digests of what is wanted and nodes. ACK2: nodes. A SYN without digests asks
 * for everything (shadow round). */
typedef struct gossip_digest {
    bytes address;
    int32_t generation, version;
} gossip_digest;

typedef struct gossip_value {
    uint8_t state; /* application state */
    int32_t version;
    bytes value;
} gossip_value;

typedef struct gossip_node {
    bytes address;
    int32_t generation, heartbeat;
    uint32_t n_values;
    gossip_value *values;
} gossip_node;

/* The ring of a gossip message's sender. */
typedef struct ring_identity {
    bool is_stated; /* false in a saved peer list */
    bool has_history;
    bytes owners; /* the host ids of the token owners that the sender knows, 16 bytes each */
} ring_identity;

typedef struct gossip_body {
    uint32_t n_digests, n_nodes;
    gossip_digest *digests;
    gossip_node *nodes;
    ring_identity ring;
} gossip_body;

enum {
    GOSSIP_NODES_MAX = 1024,
    GOSSIP_STATES_MAX = 64, /* application states are numbered below */
    GOSSIP_VALUE_MAX = 256 << 10
};

void gossip_body_encode(const gossip_body *b, buf *out);
int gossip_body_decode(bytes in, arena *a, gossip_body *ret, err_info *e);

void mutations_encode(const mutation *const *list, size_t n, buf *out);
int mutations_decode(bytes in, arena *a, const mutation *const **ret, size_t *ret_n, err_info *e);

/* Rows of system_schema, as a schema_update and a backup hold them. */
typedef struct schema_body {
    uuid version; /* of the sender, with these rows */
    const mutation *const *mutations;
    size_t n;
} schema_body;
void schema_body_encode(const schema_body *b, buf *out);
int schema_body_decode(bytes in, arena *a, schema_body *ret, err_info *e);

/* SCHEMA_CHANGE: one statement. The replies to SCHEMA_FETCH (all of a schema) and SCHEMA_STATE
 * (neither rows nor history); their requests are empty. */
typedef struct schema_update {
    int64_t timestamp_us; /* of the statement; the latest of the schema */
    bytes history;        /* records of model/schema/table_history.h */
    schema_body rows;     /* version: a digest of schema and history; of a statement, before it */
} schema_update;
void schema_update_encode(const schema_update *u, buf *out);
int schema_update_decode(bytes in, arena *a, schema_update *ret, err_info *e);

/* SCHEMA_LOCK. The reply is empty; ERR_OVERLOADED: another node holds the lock. */
typedef struct schema_lock_body {
    bool acquire;    /* or release */
    uint64_t ticket; /* the same in both */
} schema_lock_body;
void schema_lock_body_encode(const schema_lock_body *b, buf *out);
int schema_lock_body_decode(bytes in, schema_lock_body *ret, err_info *e);

typedef struct truncate_body {
    uuid table;
    int64_t timestamp_us;
} truncate_body;
void truncate_body_encode(const truncate_body *b, buf *out);
int truncate_body_decode(bytes in, truncate_body *ret, err_info *e);

/* COUNTER_MUTATION: one mutation with increments, for the leader to add and replicate at this
 * level. The reply is empty. */
typedef struct counter_body {
    consistency cl;
    mutation mutation;
} counter_body;
void counter_body_encode(const counter_body *b, buf *out);
int counter_body_decode(bytes in, arena *a, counter_body *ret, err_info *e);

/* FORWARD: a question to the asked node and to others near it, to whom it passes it on. Each
 * answer comes as a reply of its own; that of the asked node has the frame's id. */
typedef struct forward_copy {
    bytes address;
    uint64_t id;
} forward_copy;
typedef struct forward_body {
    uint16_t verb;
    uint32_t n;
    forward_copy *copies; /* for the others */
    bytes question;
} forward_body;
void forward_body_encode(const forward_body *b, buf *out);
int forward_body_decode(bytes in, arena *a, forward_body *ret, err_info *e);

/* Asks for a table's data in some ranges. */
typedef struct stream_order {
    uuid table;
    partitioner partitioner;
    uint32_t max_bytes; /* of a page; the sender may stop earlier */
    uint32_t n_ranges;
    const key_range *ranges; /* sorted, disjoint */
    uint64_t left_bytes;     /* the receiver's estimate of what is still to come; 0: it has none */
    /* The newest SSTable format whose blocks the receiver accepts. 0 is not sent, and means
     * format 2. */
    uint8_t sstable_format;
} stream_order;
void stream_order_encode(const stream_order *o, buf *out);
int stream_order_decode(bytes in, arena *a, stream_order *ret, err_info *e);

/* STREAM_SIZE: the reply to a stream order. */
typedef struct stream_size {
    uint64_t bytes;    /* about */
    bool has_sections; /* blocks can be copied */
} stream_size;
void stream_size_encode(const stream_size *s, buf *out);
int stream_size_decode(bytes in, stream_size *ret, err_info *e);

/* STREAM_SECTIONS: the next page of a window (storage/maintenance/export_window.h). */
typedef struct window_order {
    uint64_t window;    /* 0: open one at the start of the ranges */
    stream_order order; /* it has ranges only then */
} window_order;
typedef struct window_page {
    uint64_t window; /* to ask for next; 0: this is its last page */
    bytes end;       /* the storage key at which the next window begins; null: there is none */
    bytes items;
} window_page;
void window_order_encode(const window_order *o, buf *out);
int window_order_decode(bytes in, arena *a, window_order *ret, err_info *e);
/* Writes all but the items to an empty buffer, so that they can be appended without a copy. */
void window_page_begin(const window_page *p, buf *out);
void window_page_mark_last(buf *page);
int window_page_decode(bytes in, window_page *ret, err_info *e);

/* PAXOS_PREPARE: will this replica agree to a ballot (none: it is only asked what it knows), and
 * what does it read? PAXOS_PROPOSE: does it accept? Both answer with what it remembers then; its
 * promise tells whether it agreed. */
typedef struct paxos_body {
    uuid table;
    bytes key;
    proposal proposal; /* of PREPARE the ballot */
    bytes read;        /* PREPARE: a read command; null: none */
} paxos_body;
void paxos_body_encode(const paxos_body *b, buf *out);
int paxos_body_decode(bytes in, paxos_body *ret, err_info *e);

typedef struct paxos_answer {
    paxos_state state;
    bytes result; /* a read result; empty: none was asked for */
} paxos_answer;
void paxos_answer_encode(const paxos_answer *a, buf *out);
int paxos_answer_decode(bytes in, paxos_answer *ret, err_info *e);

/* PAXOS_TURN: asks for a partition's turn, or releases it. The reply is one byte: 1 if another node
 * held it last. */
typedef struct turn_body {
    uint64_t partition, node; /* hashes */
    uint64_t ticket;          /* the same in the request and the release; not 0 */
    uint32_t lease_us;        /* 0: release */
} turn_body;
void turn_body_encode(const turn_body *b, buf *out);
int turn_body_decode(bytes in, turn_body *ret, err_info *e);

/* TRANSACTION_PAUSE (coordinator/replicas/pause.h). The reply is empty. */
typedef enum pause_action { PAUSE_BEGIN, PAUSE_AWAIT_MODE, PAUSE_END } pause_action;
typedef struct pause_body {
    pause_action action;
    uint64_t ticket;
    uuid table;   /* of PAUSE_AWAIT_MODE */
    uint8_t mode; /* likewise */
} pause_body;
void pause_body_encode(const pause_body *b, buf *out);
int pause_body_decode(bytes in, pause_body *ret, err_info *e);

/* Appends the body of a reply to READ_HASH: the read's XXH128 digest. */
void digest_body_encode(const uint8_t digest[16], buf *out);
int digest_body_decode(bytes in, uint8_t ret[16], err_info *e);

/* An error reply: code, sentence, numbers; into an err_info whose code is one that this node knows,
 * else ERR_SERVER. */
void error_body_encode(const err_info *e, buf *out);
int error_body_decode(bytes in, err_info *ret, err_info *e);
