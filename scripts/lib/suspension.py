"""Derives from a program's calls which functions can suspend, and where they do so under a mutex."""
import collections
import linecache
from collections.abc import Iterator

from lib.llvm_ir import LOST, UNNAMED, Call, Function, Program

SWITCH = 'co_suspend'
EXEMPTION = '/* Does not suspend: '
# Libraries are assumed to call the functions that they are given, as qsort does. These call them on another stack.
CALL_LATER = ('make_fcontext', 'makecontext', 'pthread_create', 'uv_')
# The change in the number of mutexes held. It is derived for other wrappers.
MUTEX_CALLS = {
    'pthread_mutex_lock': 1, 'pthread_mutex_unlock': -1,
    'table_lock': 1, 'table_unlock': -1,  # both loop over the same mutexes
    'memtable_end_put': -1,               # skips the unlock only if memtable_begin_put has skipped the lock
}
TRY_LOCK = 'pthread_mutex_trylock'
MOST_MUTEXES = 8  # ends the count in a loop that locks


def calls_of(function: Function) -> Iterator[Call]:
    return (call for block in function.blocks.values() for call in block.calls)


def is_exempt(file: str, line: int) -> bool:
    """Whether the comment directly above a line exempts its calls."""
    line -= 1
    while linecache.getline(file, line).lstrip().startswith('* '):
        line -= 1
    return linecache.getline(file, line).lstrip().startswith(EXEMPTION)


class CallGraph:
    """The calls of a program, with those through pointers, and the functions that can suspend."""

    def __init__(self, program: Program) -> None:
        self.functions, self.flows = program
        self.held_by = self.follow_pointers()
        self.next_step = self.find_suspending()

    def follow_pointers(self) -> dict[str, set[str]]:
        """The functions that each place can hold."""
        held_by = collections.defaultdict(set, {name: {name} for name in self.functions})
        passing = [call for function in self.functions.values() for call in calls_of(function) if call.arguments]
        while True:
            passed = {(place, f'{callee} %{position}') for call in passing
                      for callee in held_by[call.callee] for position, place in call.arguments}
            new = [(source, target) for source, target in self.flows | passed if not held_by[source] <= held_by[target]]
            if not new:
                return held_by
            for source, target in new:
                held_by[target] |= held_by[source]

    def callees(self, call: Call) -> set[str]:
        """The functions that a call can reach: directly, through a pointer or through a library."""
        if call.callee in self.functions:
            return {call.callee}
        if self.held_by[call.callee] or call.callee.startswith(CALL_LATER):
            return {name for name in self.held_by[call.callee] if self.functions[name].signature in (call.signature, '...')}
        return {name for _, place in call.arguments for name in self.held_by[place]}

    def find_suspending(self) -> dict[str, str]:
        """Each function that can suspend, and its callee on a shortest chain to the switch."""
        callers = collections.defaultdict(list)
        for name, function in sorted(self.functions.items()):
            for call in calls_of(function):
                for callee in self.callees(call):
                    callers[callee].append((name, call.line))
        next_step, queue = {SWITCH: ''}, [SWITCH]
        for callee in queue:
            for name, line in callers[callee]:
                if name not in next_step and not is_exempt(self.functions[name].file, line):
                    next_step[name] = callee
                    queue.append(name)
        return next_step

    def suspending_callees(self, function: Function, call: Call) -> list[str]:
        """Those callees that can suspend; none if the call is exempt."""
        found = sorted(name for name in self.callees(call) if name in self.next_step)
        return [] if found and is_exempt(function.file, call.line) else found

    def lost(self) -> set[str]:
        """The suspending functions whose address goes where it cannot be followed."""
        read = {source for source, _ in self.flows}
        return {name for place, names in self.held_by.items() for name in names & self.next_step.keys()
                if place == LOST or place.startswith(UNNAMED + '/') and place not in read}

    def chain(self, name: str) -> str:
        """The calls from a function to the switch."""
        step = self.next_step[name]
        return self.functions[name].name + (f' -> {self.chain(step)}' if step else '')


class Mutexes:
    """Counts the mutexes that a function holds, relative to its entry. Where paths join, the larger count wins.
    A function that is called through a pointer is assumed to unlock what it locks."""

    def __init__(self, graph: CallGraph) -> None:
        self.graph = graph
        self.changes = dict(MUTEX_CALLS)
        self.releases: dict[str, int] = {}

    def count(self, function: Function, per_attempt: int) -> tuple[list[tuple[Call, int]], int]:
        """The count at each call, and at the return. A trylock adds `per_attempt`."""
        at_entry, pending = {'': 0}, ['']
        at_calls, at_returns = [], []
        while pending:
            label = pending.pop()
            block, count = function.blocks[label], at_entry[label]
            for call in block.calls:
                at_calls.append((call, count))
                count += per_attempt if call.callee == TRY_LOCK else self.change(call.callee)
                count = min(count, MOST_MUTEXES)
            if block.returns:
                at_returns.append(count)
            for successor in block.successors:
                if successor not in at_entry or count > at_entry[successor]:
                    at_entry[successor] = count
                    pending.append(successor)
        return at_calls, max(at_returns, default=0)

    def change(self, name: str) -> int:
        """What a direct call adds to its caller's count. A return after a trylock is taken to be its failure."""
        if name not in self.changes:
            self.changes[name] = 0  # for recursion, libraries and pointers
            if name in self.graph.functions:
                self.changes[name] = self.count(self.graph.functions[name], per_attempt=0)[1]
        return self.changes[name]

    def released(self, name: str) -> int:
        """How many of its caller's mutexes a suspending function unlocks before every suspension."""
        if name not in self.releases:
            self.releases[name] = 0  # for recursion
            self.releases[name] = max(0, -max((held for _, _, held in self.suspensions(name)), default=0))
        return self.releases[name]

    def suspensions(self, name: str) -> Iterator[tuple[Call, str, int]]:
        """Each call of a function that can suspend, its callee, and the count during the suspension."""
        function = self.graph.functions[name]
        for call, count in self.count(function, per_attempt=1)[0]:
            for callee in self.graph.suspending_callees(function, call):
                yield call, callee, count - self.released(callee)
