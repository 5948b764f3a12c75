/* lines.h: the rows of a log as lines of JSON (docs/reference/ilion-cdc.md).
 *
 * A change may span pages, and its images are in other rows than its deltas. So its lines are held
 * back until its last row has arrived, and then until the rows in doubt have their verdicts.
 *
 * Owner: embeds; lines_done().
 */
#pragma once
#include "tools/cdc/tracker.h"

typedef struct held_line {
    bytes text; /* without the images and the closing brace */
    const tracked_row *row;
    bytes key; /* null if the line has no images */
    bool has_after;
} held_line;

typedef struct doubtful_line {
    size_t end; /* the offset of its closing brace */
    const tracked_row *row;
} doubtful_line;

typedef struct lines {
    tracker *tracker;
    /* The current change. */
    arena arena;
    vec(held_line) held;
    map before, after; /* key -> bytes */
    map replaced;      /* key and label of each collection that it has deleted */
    buf line;
    /* The changes before it. */
    buf whole;
    vec(doubtful_line) doubtful;
} lines;

void lines_init(lines *x, tracker *t);
void lines_done(lines *x);
/* Takes the next row of the log, and shows it to the tracker. */
void lines_add(lines *x, const page_row *r);
/* Appends the lines of the whole changes to `out`, marked by their verdicts. */
void lines_release(lines *x, buf *out);
/* Drops all lines that are held. */
void lines_drop(lines *x);
