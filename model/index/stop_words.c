#include "model/index/stop_words.h"

#include <pthread.h>

static const char IN_BOTH[] = "a an and are as at be but by for if in into is it no not of on or "
                              "such that the their then there these they this to was will with ";
static const char ONLY_IN_SASI[] =
    "about above after again against all also am any because been before being below between both "
    "can could did do does doing down during each few from further had has have having he her here "
    "hers herself him himself his how i its itself just me more most my myself nor off once only "
    "other our ours ourselves out over own same she should so some than theirs them themselves "
    "those through too under until up us very we were what when where which while who whom why "
    "would you your yours yourself yourselves ";

enum { SLOTS = 512, WORD_BYTES_MAX = 10 };

/* An open hash table, which is filled once. */
typedef struct stop_word {
    char text[WORD_BYTES_MAX];
    uint8_t n;
    uint8_t lists; /* 0: the slot is free */
} stop_word;
static stop_word slots[SLOTS];

/* Returns the word's slot, or the free one that it would take. */
static stop_word *find_slot(bytes word)
{
    size_t at = 0;
    for (size_t i = 0; i < word.n; i++)
        at = 31 * at + word.p[i];
    for (;; at++) {
        stop_word *slot = &slots[at % SLOTS];
        if (!slot->lists || bytes_eq(bytes_of(slot->text, slot->n), word))
            return slot;
    }
}

static void add_words(const char *words, uint8_t lists)
{
    for (const char *end; (end = strchr(words, ' ')); words = end + 1) {
        const bytes word = bytes_of(words, (size_t)(end - words));
        stop_word *slot = find_slot(word);
        *slot = (stop_word){.n = (uint8_t)word.n, .lists = lists};
        memcpy(slot->text, word.p, word.n);
    }
}

static void fill_slots(void)
{
    add_words(IN_BOTH, STOP_LUCENE | STOP_SASI);
    add_words(ONLY_IN_SASI, STOP_SASI);
}

bool stop_list_has(stop_list list, bytes word)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, fill_slots);
    return word.n <= WORD_BYTES_MAX && find_slot(word)->lists & list;
}
