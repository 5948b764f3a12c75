"""How tests wait: for a condition, with enough patience for a busy machine."""
import time

FIRST_PAUSE_S, LONGEST_PAUSE_S = 0.005, 0.1


def eventually(find, why=lambda: 'waited in vain', patience_s=120):
    """Calls `find` until its result is true, and returns that. `why` gives the text of a failure."""
    end, pause_s = time.monotonic() + patience_s, FIRST_PAUSE_S
    while not (found := find()):
        assert time.monotonic() < end, why()
        time.sleep(pause_s)
        pause_s = min(2 * pause_s, LONGEST_PAUSE_S)
    return found
