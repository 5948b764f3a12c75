/* Whatever the bytes, the parser of CQL 2 answers with a tree whose texts can be read, or with a
 * syntax error. */
#include "base/hash.h"
#include "base/must.h"
#include "proto/cql2/tree.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static uint32_t read_terms(const cql2_terms *t)
{
    uint32_t crc = 0;
    for (uint32_t i = 0; i < t->n; i++)
        crc = hash_crc32(crc, t->at[i].text);
    return crc;
}

static uint32_t read_all(const cql2_statement *s)
{
    uint32_t crc = read_terms(&s->select.columns) ^ read_terms(&s->select.keys.values);
    for (uint32_t i = 0; i < s->batch.n; i++)
        for (uint32_t k = 0; k < s->batch.at[i].set.n; k++)
            crc = hash_crc32(crc, s->batch.at[i].set.at[k].name.text);
    for (uint32_t i = 0; i < s->properties.n; i++)
        crc = hash_crc32(crc, s->properties.at[i].value);
    return hash_crc32(crc, s->name);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static volatile uint32_t sink;
    arena a;
    arena_init(&a, 4096);
    const cql2_statement *s = NULL;
    err_info e = {0};
    int r = cql2_parse(bytes_of(data, size), &a, &s, &e);
    must(r == ERR_SYNTAX || (r == 0 && s));
    if (r == 0)
        sink = read_all(s);
    (void)sink;
    arena_done(&a);
    return 0;
}
