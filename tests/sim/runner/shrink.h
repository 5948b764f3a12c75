/* shrink.h: leaves out parts of a failing run for as long as it fails in the same way. */
#pragma once
#include "tests/sim/runner/known.h"
#include "tests/sim/runner/trial.h"

/* Prints the story of the shortest run that it finds, and the command that replays it. */
void shrink_and_print(trial t, const sim_report *failed, const known_failures *known,
                      unsigned jobs);
