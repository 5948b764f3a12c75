/* nearest.h: a search for the rows whose vectors are most similar to a given one (ORDER BY ANN),
 * and the candidates with which a replica answers it.
 *
 * Owner:  the arena it was made in. Thread: pure functions.
 * Format: docs/internals/formats.md, "nearest command".
 */
#pragma once
#include "base/similarity.h"
#include "model/read/read.h"

typedef struct nearest_command {
    read_command rows; /* the partition or token range, the slices, and the limit */
    column_id column;
    bool is_static;
    similarity similarity;
    uint32_t dimension;
    const float *vector;
} nearest_command;

/* Computes the score of the row's vector, or of the static row's. Returns false if there is no live
 * vector that can be compared. r may be NULL. `room` is scratch space for one vector. */
bool nearest_score(const nearest_command *c, const partition *p, const row *r, float *room,
                   float *ret);

typedef struct candidate {
    float score;
    bytes key;
    bytes clustering; /* null: the static row */
} candidate;

typedef struct candidates {
    uint32_t n;
    candidate *p;
} candidates;

void candidates_add(candidates *all, candidate c, arena *a);
/* Sorts the candidates, best score first. */
void candidates_sort(candidates *all);
/* Returns a command that reads the candidate's row or, for a static row, the slices of c in its
 * partition. */
read_command candidate_command(const nearest_command *c, const candidate *of, arena *a);

/* Serialized for peers. Decoding shares the encoded memory. ERR_CORRUPT. */
void nearest_command_encode(const nearest_command *c, buf *out);
int nearest_command_decode(bytes encoded, arena *a, nearest_command *ret, err_info *e);
void candidates_encode(const candidates *all, buf *out);
int candidates_decode(bytes encoded, arena *a, candidates *ret, err_info *e);
