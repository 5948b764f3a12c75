#include "server/admin/monitor/symptom.h"

#include "base/unicode.h"

enum { DECODED_MAX = 512 };

void symptom_encode(const symptom *s, buf *out)
{
    buf_u8(out, (uint8_t)s->kind);
    buf_bytes(out, uuid_bytes(&s->table));
    buf_nullable(out, s->key);
    buf_vbytes(out, bytes_str(s->text ? s->text : ""));
    for (unsigned i = 0; i < SYMPTOM_NUMBERS; i++)
        buf_vint(out, s->numbers[i]);
}

void symptoms_decode(bytes encoded, const char *node, arena *a, symptoms *to)
{
    reader in = reader_of(encoded);
    for (unsigned n = 0; rd_left(&in) && n < DECODED_MAX; n++) {
        symptom s = {.kind = rd_u8(&in), .node = node};
        s.table = rd_uuid(&in);
        s.key = arena_copy(a, rd_nullable(&in));
        s.text = unicode_valid_copy(a, rd_vbytes(&in));
        for (unsigned i = 0; i < SYMPTOM_NUMBERS; i++)
            s.numbers[i] = rd_vint(&in);
        if (in.bad)
            return;
        if (s.kind >= SYMPTOM_KINDS)
            continue;
        to->at = arena_grow(a, to->at, to->n, sizeof *to->at);
        to->at[to->n++] = s;
    }
}
