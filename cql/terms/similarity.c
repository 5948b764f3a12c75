#include "cql/terms/similarity.h"

#include <stdlib.h>

#include "base/similarity.h"

static bool is_all_zero(const float *v, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (v[i] != 0)
            return false;
    return true;
}

static int run_similarity(similarity kind, const function *f, exec *x, const bytes *args,
                          bytes *ret)
{
    size_t n = args[0].n / sizeof(float);
    if (args[0].n != args[1].n) /* a stored value that no statement has validated */
        return err_set(x->rq.err, ERR_INVALID,
                       "All arguments must have the same vector dimensions");
    /* Not in the arena, which would keep two vectors for each row of a page. */
    float *a = xmalloc(2 * n * sizeof *a), *b = a + n;
    floats_decode(args[0], a);
    floats_decode(args[1], b);
    bool undefined = kind == SIMILARITY_COSINE && (is_all_zero(a, n) || is_all_zero(b, n));
    float score = undefined ? 0 : similarity_score(kind, a, b, n);
    free(a);
    if (undefined)
        return err_set(x->rq.err, ERR_INVALID,
                       "Function system.%s doesn't support all-zero vectors.", f->name);
    *ret = arena_float(x->rq.arena, score);
    return 0;
}

int run_similarity_cosine(const function *f, exec *x, const bytes *args, bytes *ret)
{
    return run_similarity(SIMILARITY_COSINE, f, x, args, ret);
}

int run_similarity_dot_product(const function *f, exec *x, const bytes *args, bytes *ret)
{
    return run_similarity(SIMILARITY_DOT_PRODUCT, f, x, args, ret);
}

int run_similarity_euclidean(const function *f, exec *x, const bytes *args, bytes *ret)
{
    return run_similarity(SIMILARITY_EUCLIDEAN, f, x, args, ret);
}
