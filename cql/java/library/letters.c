/* Upper and lower case of strings, by Unicode's rules for no particular language. */
#include <unicase.h>
#include <unictype.h>

#include "cql/java/methods.h"

enum { CAPITAL_SIGMA = 0x3a3, FINAL_SIGMA = 0x3c2, MAPPING_MAX = 4 };

static bool is_in_word(uint32_t c)
{
    return uc_is_general_category_withtable(c, UC_CATEGORY_MASK_L | UC_CATEGORY_MASK_M |
                                                   UC_CATEGORY_MASK_N);
}

/* Does a cased letter occur in the same word, in that direction from s[at]? */
static bool co_fn has_cased_neighbor(machine *m, utf16 s, size_t at, int direction)
{
    for (size_t i = at + (size_t)direction; i < s.n && machine_spend(m, 1);
         i += (size_t)direction) {
        size_t next = i + (size_t)direction;
        bool joins = s.p[i] && s.p[i] < 0x80 && strchr("-_.'\"", s.p[i]) && next < s.n &&
                     uc_is_alpha(s.p[next]);
        if (uc_is_property_cased(s.p[i]))
            return true;
        if (!is_in_word(s.p[i]) && !joins)
            break;
    }
    return false;
}

static void co_fn add_mapped(machine *m, utf16 *out, uint32_t c, bool upper)
{
    uint32_t mapped[MAPPING_MAX] = {upper ? uc_toupper(c) : uc_tolower(c)};
    size_t n = 1;
    if (c >= 0x80 && uc_is_property_cased(c)) { /* one letter may become three */
        n = MAPPING_MAX;
        const uint32_t *written =
            (upper ? u32_toupper : u32_tolower)(&c, 1, NULL, NULL, mapped, &n);
        must(written == mapped);
    }
    for (size_t i = 0; i < n; i++)
        utf16_add_char(m, out, mapped[i]);
}

/* variant: to upper case */
METHOD(run_case)
{
    utf16 s = *SELF.string, out = UTF16_EMPTY;
    for (size_t i = 0; i < s.n && !m->stopped;) {
        uint32_t letter = utf16_next(s, &i);
        if (letter == CAPITAL_SIGMA && !c->variant && has_cased_neighbor(m, s, i - 1, -1) &&
            !has_cased_neighbor(m, s, i - 1, 1))
            letter = FINAL_SIGMA;
        add_mapped(m, &out, letter, c->variant);
    }
    return bytes_eq(utf16_bytes(s), utf16_bytes(out)) ? SELF : value_string(m, out);
}

METHOD(run_equals_any_case)
{
    utf16 a = *SELF.string;
    bool equal = LAST.id && LAST.string->n == a.n;
    for (size_t i = 0, k = 0; equal && i < a.n && machine_spend(m, 1);)
        equal = uc_tolower(uc_toupper(utf16_next(a, &i))) ==
                    uc_tolower(uc_toupper(utf16_next(*LAST.string, &k))) &&
                i == k;
    return value_bool(equal);
}
