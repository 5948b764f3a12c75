/* block_choice.c: chooses how the blocks of a file are encoded. See block_codec.h.
 *
 * Each method is tried on a few blocks, at equal distances among those that the file begins with.
 */
#include <sys/param.h>

#include "storage/sstable/block/block_codec.h"
#include "storage/sstable/paged_format.h"

enum {
    TRIAL_BLOCKS = 16,
    TRIAL_BYTES = 16 << 10, /* the part that is tried of a block too large to be split */
    SAMPLE_BYTES = 512 << 10,
    DEFAULT_DICTIONARY_BYTES = 64 << 10, /* also the most that LZ4 can use */
    BYTES_PER_DICTIONARY_BYTE = 24,
    /* Less data is not worth a slower compressor, unless the table asks for one. */
    WORTHWHILE_BYTES = 128 << 10,
    TRAINABLE_BYTES = 16 << 10,
};

/* A slower method is chosen only if its size, relative to the faster method, is at most this ratio.
 * Splitting adds little to the time that Zstandard takes, so it needs to save less there. */
static const double split_ratio = 0.875, split_ratio_with_zstd = 0.97;
typedef struct ratios {
    double zstd;       /* Zstandard, with or without a dictionary, relative to LZ4 */
    double dictionary; /* a dictionary, relative to plain Zstandard */
} ratios;
static const ratios usual_ratios = {0.7, 0.875}, tight_ratios = {0.9, 0.98};
/* A slower compressor is tried only if compressed bytes are this share of a file, because numbers
 * in columns do not shrink further. */
static const double least_compressed_share = 0.25;
/* Data that Zstandard cannot shrink to this ratio is too random to train a dictionary on. */
static const double random_ratio = 0.85;

typedef struct choice {
    block_encoder *encoder;
    block_density density;
    const bytes *blocks;
    size_t n;
    uint64_t bytes; /* of the blocks */
    pause_hook pause;
    buf scratch;
} choice;

/* The sizes of the trial blocks, scaled to all blocks. */
typedef struct trial {
    double stored;
    double input, output; /* of the compressor */
} trial;

/* Returns the part of a block that goes to the compressor. */
static bytes input_of(choice *c, bytes block, bool splits, size_t *ret_numbers_bytes)
{
    block_splitter *s = &c->encoder->splitter;
    *ret_numbers_bytes = 0;
    if (!splits || block.n > SPLIT_CONTENT_MAX)
        return block.n > SPLIT_CONTENT_MAX ? bytes_of(block.p, TRIAL_BYTES) : block;
    block_split(s, block);
    *ret_numbers_bytes = s->numbers.n;
    return buf_view(&s->rest);
}

static trial try_method(choice *c, compressor *with, bool splits)
{
    trial t = {0};
    double tried = 0;
    for (size_t i = c->n / TRIAL_BLOCKS / 2; i < c->n; i += c->n / TRIAL_BLOCKS + 1) {
        size_t numbers_bytes;
        const bytes input = input_of(c, c->blocks[i], splits, &numbers_bytes);
        c->scratch.n = 0;
        compressor_put(with, input, &c->scratch);
        compressor_forget_failures(with);
        tried += (double)(c->blocks[i].n > SPLIT_CONTENT_MAX ? TRIAL_BYTES : c->blocks[i].n);
        t.input += (double)input.n;
        t.output += (double)c->scratch.n;
        t.stored += (double)(c->scratch.n + numbers_bytes);
    }
    pause_hook_call(c->pause);
    const double scale = (double)c->bytes / tried;
    return (trial){t.stored * scale, t.input * scale, t.output * scale};
}

static bool train_dictionary(choice *c, const trial *best, bool splits, buf *out)
{
    const compression_params *p = &c->encoder->compressor.params;
    const size_t wanted = p->dictionary_bytes && p->kind == COMPRESSION_ZSTD
                              ? MIN(p->dictionary_bytes, DICTIONARY_BYTES_MAX)
                              : DEFAULT_DICTIONARY_BYTES;
    const size_t sample_bytes = p->sample_bytes ? p->sample_bytes : SAMPLE_BYTES;
    dictionary_samples samples = {0};
    uint64_t passed = 0;
    for (size_t i = 0, ignored; i < c->n && samples.bytes.n < sample_bytes; i++) {
        passed += c->blocks[i].n;
        if ((double)samples.bytes.n <= (double)sample_bytes * (double)passed / (double)c->bytes)
            dictionary_samples_add(&samples, input_of(c, c->blocks[i], splits, &ignored));
    }
    pause_hook_call(c->pause);
    const size_t size = MIN(wanted, (size_t)best->input / BYTES_PER_DICTIONARY_BYTE);
    const bool trained = dictionary_train(&samples, size, p->zstd_level, out);
    dictionary_samples_done(&samples);
    pause_hook_call(c->pause);
    return trained;
}

static void replace_compressor(block_encoder *e, const compressor *with)
{
    compressor_done(&e->compressor);
    e->compressor = *with;
}

/* The size that a method must stay below, for the blocks that the choice is based on. */
typedef struct goal {
    double bytes;
    /* If not 0, a dictionary must also save as much over this size as it takes in memory. */
    double plain_bytes;
} goal;

/* Trains a dictionary for the compressor `p`. If the two compress to less than the goal `g`,
 * installs them in the encoder and returns true. */
static bool try_dictionary(choice *c, const compression_params *p, const trial *best, bool splits,
                           goal g)
{
    block_encoder *e = c->encoder;
    buf content = {0};
    compressor with;
    compressor_init(&with, p);
    bool pays = train_dictionary(c, best, splits, &content) &&
                compressor_set_dictionary(&with, buf_view(&content));
    if (pays) {
        dictionary_pack(buf_view(&content), &e->dictionary);
        const double stored =
            try_method(c, &with, splits).stored + (double)(DICTIONARY_COPIES * e->dictionary.n);
        const double memory = (double)dictionary_prepared_size(p->kind, buf_view(&content));
        pays = stored < g.bytes && (g.plain_bytes == 0 || stored + memory <= g.plain_bytes);
    }
    buf_done(&content);
    if (pays) {
        replace_compressor(e, &with);
    } else {
        compressor_done(&with);
        e->dictionary.n = 0;
    }
    return pays;
}

/* Gives the encoder Zstandard with a dictionary, or else without one, if that saves enough over
 * `best`. A table that names Zstandard has it anyway, so only the dictionary is in question. */
static bool try_zstd(choice *c, const trial *best, bool splits)
{
    const ratios *r = c->density.must_not_grow ? &tight_ratios : &usual_ratios;
    compression_params p = c->encoder->compressor.params;
    const bool is_named = p.kind == COMPRESSION_ZSTD;
    const double most = is_named ? best->stored : best->stored * r->zstd;
    compressor zstd;
    p.kind = COMPRESSION_ZSTD;
    compressor_init(&zstd, &p);
    const trial plain = is_named ? *best : try_method(c, &zstd, splits);
    const goal g = {MIN(most, plain.stored * r->dictionary),
                    c->density.must_not_grow ? 0 : plain.stored};
    const bool has_dictionary = c->density.may_train &&
                                plain.output <= random_ratio * plain.input &&
                                try_dictionary(c, &p, best, splits, g);
    const bool is_plain = !has_dictionary && !is_named && plain.stored <= most;
    if (is_plain)
        replace_compressor(c->encoder, &zstd);
    else
        compressor_done(&zstd);
    return has_dictionary || is_plain;
}

/* Replaces the table's compressor by a slower one, if that saves enough. Returns whether it did. */
static bool try_slower(choice *c, const trial *best, bool splits)
{
    const compression_params p = c->encoder->compressor.params;
    if (p.kind != COMPRESSION_LZ4 && p.kind != COMPRESSION_ZSTD)
        return false;
    if (p.dictionary == DICTIONARY_ALWAYS)
        return best->input >= TRAINABLE_BYTES &&
               try_dictionary(c, &p, best, splits, (goal){best->stored});
    return p.dictionary == DICTIONARY_IF_SMALLER && c->density.is_dense &&
           best->input >= WORTHWHILE_BYTES &&
           best->output >= least_compressed_share * best->stored && try_zstd(c, best, splits);
}

void block_encoder_choose(block_encoder *e, block_density density, const bytes *blocks, size_t n,
                          pause_hook pause)
{
    choice c = {e, density, blocks, n, .pause = pause};
    if (n == 0 || e->compressor.params.kind == COMPRESSION_NONE)
        return;
    for (size_t i = 0; i < n; i++)
        c.bytes += blocks[i].n;
    const trial whole = try_method(&c, &e->compressor, false);
    const trial split = try_method(&c, &e->compressor, true);
    const bool splits = split.stored <= split_ratio_with_zstd * whole.stored;
    if (try_slower(&c, splits ? &split : &whole, splits))
        e->splits = splits;
    else
        e->splits = split.stored <= split_ratio * whole.stored;
    buf_done(&c.scratch);
}
