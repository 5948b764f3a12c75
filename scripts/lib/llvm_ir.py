"""Compiles C files with clang, and reads calls, control flow and function pointers from its LLVM IR.

A place is a name for whatever can hold a function: a parameter, a variable, the result of a function, or
one field of all structs of a type. An array shares one place with its elements, and so does a pointer with
its target. A function is the place that holds itself. The IR must have typed pointers, as that of clang 14 has.
"""
import collections
import concurrent.futures
import dataclasses
import os
import re
import shlex
import subprocess
from collections.abc import Iterator
from typing import NamedTuple

# The place of function pointers that cannot be followed, such as those that are cast to another type.
LOST = 'lost'
# Clang omits the struct's name from some initializers. Their values flow to all structs with as many fields.
UNNAMED = 'unnamed'
FILES_PER_PROCESS = 40

NAME = r'[%@][\w.]+'
# Clang writes {}* for a function pointer whose type refers to an unfinished struct.
FUNCTION_POINTER = re.compile(r'\)\*|\{\}\*')
DEFINITION = re.compile(r'\ndefine (\w+)[^@]*@([\w.]+)\((.*)\).* !dbg (!\d+) \{\n((?:[^}].*\n)*)')
# A cast of a function pointer, or the cast of its address to an integer's that precedes an atomic access.
CAST = re.compile(rf'\)\*(?:\*(?= {NAME} to i64))? ({NAME}) to (?!\{{\}})')
CALL = re.compile(rf'  (?:%\d+ = )?call .*?({NAME})(?: to [^@]*?\*\))?\((.*)\)[^()]*!dbg (!\d+)')


class Call(NamedTuple):
    callee: str                           # a place
    signature: str                        # only if the callee is a pointer
    arguments: list[tuple[int, str]]      # the position and place of each function pointer
    line: int


@dataclasses.dataclass
class Block:
    calls: list[Call] = dataclasses.field(default_factory=list)
    successors: list[str] = dataclasses.field(default_factory=list)
    returns: bool = False


class Function(NamedTuple):
    name: str
    file: str
    line: int
    is_static: bool
    signature: str
    blocks: dict[str, Block]  # by label; the entry has ''


class Program(NamedTuple):
    functions: dict[str, Function]  # by place: the name, or file:name if it is static
    flows: set[tuple[str, str]]     # a place, and another to which its value is copied


def split(text: str) -> list[str]:
    """Splits at the commas that are outside all brackets."""
    parts, depth, start = [], 0, 0
    for mark in re.finditer(r'"[^"]*"|[][(){},]', text):
        depth += (mark[0] in '([{') - (mark[0] in ')]}')
        if mark[0] == ',' and not depth:
            parts.append(text[start:mark.start()].strip())
            start = mark.end()
    return parts + [text[start:].strip()]


def last_group(text: str) -> tuple[str, list[str]]:
    """What precedes the brackets that end a text, and the items in them."""
    text, depth = text.rstrip('>'), 0
    for at in reversed(range(len(text))):
        depth += (text[at] in ')]}') - (text[at] in '([{')
        if not depth:
            break
    return text[:at].strip(), split(text[at + 1:-1])


def signature(operands: list[str]) -> str:
    """The number of parameters and the structs to which they point. It is the same in all files."""
    pointers = (re.match(r'%struct\.(\w+)[.\d]*\*+ noundef', operand) for operand in operands)
    return '...' if '...' in operands else ','.join(pointer[1] if pointer else '' for pointer in pointers)


class Unit:
    """Reads the IR of one C file into a Program."""

    def __init__(self, text: str, directory: str, program: Program) -> None:
        self.program = program
        self.structs = dict(re.findall(r'\n(%[\w.]+) = type <?\{(.*)\}', text))
        self.lines = dict(re.findall(r'\n(!\d+) = !DILocation\(line: (\d+)', text))
        self.statics = {}
        self.function = ''
        self.values: dict[str, str] = {}  # the instruction that computes each value of the function

        files = {key: os.path.relpath(os.path.join(directory, folder, name)) for key, name, folder in
                 re.findall(r'\n(!\d+) = !DIFile\(filename: "(.*?)", directory: "(.*?)"', text)}
        origins = {key: (files[file], int(line)) for key, file, line in
                   re.findall(r'\n(!\d+) = distinct !DISubprogram\(.*?file: (!\d+), line: (\d+)', text)}
        bodies = {}
        for kind, name, parameters, key, body in DEFINITION.findall(text):
            if kind == 'internal':
                self.statics[name] = f'{origins[key][0]}:{name}'
            if kind != 'available_externally':
                bodies[name] = Function(name, *origins[key], kind == 'internal', signature(split(parameters)), {}), body

        for name, value in re.findall(r'\n@([\w.]+) = .*?(?:global|constant) (.*@.*)', text):
            self.read_initializer(split(re.sub(r'c"[^"]*"', '', value))[0], name)
        for name, (function, body) in bodies.items():
            self.function = self.statics.get(name, name)
            if program.functions.setdefault(self.function, function) is function:
                self.read_body(body, function.blocks)

    def field(self, struct: str, index: int) -> str:
        """The place of a field. The number of fields separates most private structs that have the same name."""
        name = re.sub(r'\.\d+$', '', struct)
        shape = f'/{len(split(self.structs[struct]))}.{index}'
        self.program.flows.add((UNNAMED + shape, name + shape))
        return name + shape

    def places(self, operand: str) -> list[str]:
        """The places from which an operand comes, or to which it points."""
        if constant := re.search(r'getelementptr [a-z ]*\((.*)', operand):
            return self.element(split(constant[1]))
        name = re.search(r'@[\w.]+|%\d+', operand)
        if not name:
            return []
        if name[0][0] == '@':
            return [self.statics.get(name[0][1:], name[0][1:])]
        operation, _, rest = self.values.get(name[0], 'parameter').partition(' ')
        if operation == 'getelementptr':
            return self.element(split(rest.removeprefix('inbounds ').partition(', !')[0]))
        if operation in ('load', 'bitcast', 'phi', 'select'):
            parts = split(rest)[operation in ('load', 'select'):]
            return [place for part in parts for place in self.places(re.sub(r', %\d+ \]$', '', part))]
        if operation == 'call' and (call := CALL.match(f'  call {rest}')):
            return [f'{callee} result' for callee in self.places(call[1])]
        return [f'{self.function} {name[0]}']

    def element(self, operands: list[str]) -> list[str]:
        """The place to which a getelementptr points: the last field on its way, or else its base."""
        outer, base, _, *indexes = operands
        place = None
        for index in indexes:
            if outer in self.structs:
                number = int(index.split()[1].rstrip(')'))
                place, outer = self.field(outer, number), split(self.structs[outer])[number]
            elif outer.startswith('['):
                outer = outer[1:-1].partition(' x ')[2]
            else:
                return []  # a struct that is passed in registers; its fields keep their places
        return [place] if place else self.places(base)

    def copy(self, operand: str, targets: list[str]) -> None:
        """Records that the value of an operand flows to the targets."""
        self.program.flows.update((source, target) for source in self.places(operand) for target in targets)

    def read_initializer(self, value: str, place: str) -> None:
        """Records the functions in the initial value of a variable, or of a part of it."""
        if value.endswith(('}', ']', '>')):
            kind, items = last_group(value)
            kind = kind.removesuffix(' <')
            is_array = kind.startswith(('[', '<{'))  # an array that ends in zeros is written as a packed struct
            for index, item in enumerate(items):
                if '@' in item:
                    self.read_initializer(item, place if is_array else self.field(kind, index) if kind in self.structs
                                          else f'{UNNAMED}/{len(items)}.{index}')
        else:
            self.copy(value, [LOST if CAST.search(value) else place])

    def read_body(self, body: str, blocks: dict[str, Block]) -> None:
        """Fills in the blocks of the current function, and records where it copies function pointers."""
        self.values = dict(re.findall(r'  (%\d+) = (.*)', body))
        block = blocks[''] = Block()
        for line in body.split('\n'):
            if line[:1].isdigit():
                block = blocks[line.partition(':')[0]] = Block()
            elif 'label %' in line:
                block.successors += re.findall(r'label %(\d+)', line)
            elif '@llvm.memcpy' in line and ')*' in line:  # initializes a local array
                target, value, *_ = split(line.partition('(')[2])
                self.copy(value, self.places(target))
            elif ' call ' in line:
                block.calls += self.calls(line)
            elif line.startswith('  ret '):
                block.returns = True
                if FUNCTION_POINTER.search(line):
                    self.copy(line, [f'{self.function} result'])
            elif (')*' in line or '{}*' in line) and line.startswith('  store '):
                value, target, *_ = split(line)
                is_output = self.values.get(target.split()[-1], '').startswith('load ')
                self.copy(value, [LOST] if is_output else self.places(target))
        for value in CAST.findall(body):
            self.copy(value, [LOST])

    def calls(self, line: str) -> Iterator[Call]:
        """A call instruction, once for each place from which its callee can come."""
        if ' @llvm.' in line or ' asm ' in line:
            return
        call = CALL.match(line)
        if not call:
            raise ValueError(f'unknown form of a call in {self.function}: {line}')
        arguments = []
        operands = split(call[2]) if call[1][0] == '%' or FUNCTION_POINTER.search(call[2]) else []
        for position, argument in enumerate(operands):
            if FUNCTION_POINTER.search(argument):
                arguments += [(position, place) for place in self.places(argument)]
        for callee in self.places(call[1]):
            yield Call(callee, signature(operands), arguments, int(self.lines[call[3]]))


def compile_to_ir(directory: str, flags: tuple[str, ...], files: list[str]) -> str:
    """One process of clang's front end takes all files: starting it costs more than compiling a file."""
    plan = subprocess.run(['clang', '-###', '-S', '-emit-llvm', '-gline-tables-only', '-gno-column-info', '-w', '-o-',
                           '-fdiscard-value-names', '-Xclang', '-disable-llvm-passes', *flags, '-xc', '-'],
                          stderr=subprocess.PIPE, text=True, check=True).stderr
    command = [word for word in shlex.split(plan.splitlines()[-1])[:-1]
               if word != '-disable-free' and not word.startswith('-fdebug-compilation-dir')]
    return subprocess.run(command + files, cwd=directory, stdout=subprocess.PIPE, text=True, check=True).stdout


def read_batch(batch: tuple[str, tuple[str, ...], list[str]]) -> Program:
    program = Program({}, set())
    for text in compile_to_ir(*batch).split('; ModuleID = ')[1:]:
        Unit(text, batch[0], program)
    return program


def read_program(commands: list[dict[str, str]]) -> Program:
    """Compiles entries of compile_commands.json without optimization, so that no call is inlined."""
    groups = collections.defaultdict(list)
    for entry in commands:
        flags = tuple(word for word in shlex.split(entry['command']) if re.match(r'-(I|isystem|D|std=|pthread)', word))
        groups[entry['directory'], flags].append(entry['file'])
    batches = [(*key, files[at:at + FILES_PER_PROCESS])
               for key, files in groups.items() for at in range(0, len(files), FILES_PER_PROCESS)]
    program = Program({}, set())
    with concurrent.futures.ProcessPoolExecutor() as pool:
        for part in pool.map(read_batch, batches):
            program.functions.update(part.functions)
            program.flows.update(part.flows)
    return program
