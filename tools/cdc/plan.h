/* plan.h: which part of a log a follower reads. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

typedef enum start_kind { START_OLDEST, START_NOW, START_TIME, START_SNAPSHOT } start_kind;

typedef struct follow_plan {
    start_kind start; /* unless there is a checkpoint */
    int64_t start_ms; /* START_TIME */
    int64_t delay_ms;
    bool once;
    bool has_checkpoint_file; /* for messages */
    const char *streams;      /* see window.streams; NULL: all */
} follow_plan;
