/* The kernels against plain sums, at every length around their block size and unaligned. */
#include "base/similarity.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/buf.h"
#include "tests/unit/test_main.h"

enum { N_MAX = 131 };

static void kernels(void **state)
{
    (void)state;
    float a[N_MAX + 1], b[N_MAX], decoded[N_MAX];
    int8_t x[N_MAX + 1], y[N_MAX];
    uint8_t encoded[4 * N_MAX + 1];
    int product = 0, distance = 0; /* small whole numbers: every order of summing is exact */
    for (size_t n = 1; n <= N_MAX; n++) {
        int p = n % 7 ? (int)(n * 89 % 255) - 127 : -127,
            q = n % 3 ? (int)(n * 53 % 255) - 127 : -127;
        uint32_t bits;
        a[n] = x[n] = (int8_t)p;
        b[n - 1] = y[n - 1] = (int8_t)q;
        product += p * q;
        distance += (p - q) * (p - q);
        memcpy(&bits, &b[n - 1], 4);
        put_be32(encoded + 4 * n - 3, bits);
        assert_int_equal(codes_dot(x + 1, y, n), product);
        assert_true(floats_dot(a + 1, b, n) == (float)product);
        assert_true(floats_distance_squared(a + 1, b, n) == (float)distance);
        floats_decode(bytes_of(encoded + 1, 4 * n), decoded);
        assert_memory_equal(decoded, b, 4 * n);
    }
}

static void scores(void **state)
{
    (void)state;
    const float a[] = {0.5F, 0.5F, 0}, b[] = {1, 0, 0}, zeros[3] = {0};
    const float huge[] = {3e38F, 3e38F, 0}, tiny[] = {1e-44F, 0, 0};
    assert_float_equal(similarity_score(SIMILARITY_COSINE, a, b, 3), 0.8535534, 1e-7);
    assert_float_equal(similarity_score(SIMILARITY_COSINE, huge, tiny, 3), 0.8535534, 1e-7);
    assert_float_equal(similarity_score(SIMILARITY_DOT_PRODUCT, a, b, 3), 0.75, 0);
    assert_float_equal(similarity_score(SIMILARITY_EUCLIDEAN, a, b, 3), 0.6666667, 1e-7);
    assert_true(similarity_accepts(SIMILARITY_COSINE, huge, 3));
    assert_true(similarity_accepts(SIMILARITY_COSINE, tiny, 3));
    assert_true(similarity_accepts(SIMILARITY_EUCLIDEAN, zeros, 3));
    assert_false(similarity_accepts(SIMILARITY_COSINE, zeros, 3));
    assert_false(similarity_accepts(SIMILARITY_EUCLIDEAN, (float[]){1, NAN}, 2));
    assert_false(similarity_accepts(SIMILARITY_DOT_PRODUCT, (float[]){-INFINITY, 1}, 2));
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(kernels), cmocka_unit_test(scores)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
