#!/usr/bin/python3
"""Compares the commands and options of nodetool with those in the jar of Cassandra 5.0.

    python3 tests/compat/comparisons/compare_nodetool.py [NODETOOL]

It needs Java and Maven, but no node. Each name of each option must be accepted, with a value if it has one in
Cassandra, or be refused with a reason. These deliberate differences, which tools/nodetool/missing.c lists, are printed
with their reasons. Any other difference makes the exit status 1.
"""
import pathlib
import re
import subprocess
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / 'helpers/services'))
import real_cassandra  # noqa: E402

VERSION = '5.0.9'
GROUPS = {'BootstrapResume': 'bootstrap', 'RepairAdmin': 'repair_admin'}  # classes of subcommands
# Prints a line for each command: its class, its name, and NAME:ARITY for each name of each option.
LISTER = '''
import io.airlift.airline.Command;
import io.airlift.airline.model.*;
import java.util.jar.JarFile;

class Lister {
    public static void main(String[] args) throws Exception {
        for (var entry : java.util.Collections.list(new JarFile(args[0]).entries())) {
            String path = entry.getName();
            if (!path.matches("org/apache/cassandra/tools/nodetool/[^/]*class"))
                continue;
            Class<?> c = Class.forName(path.replace(".class", "").replace('/', '.'), false, Lister.class.getClassLoader());
            if (!c.isAnnotationPresent(Command.class))
                continue;
            CommandMetadata command = MetadataLoader.loadCommand(c);
            System.out.print(c.getNestHost().getSimpleName() + " " + command.getName());
            for (OptionMetadata option : command.getAllOptions())
                for (String name : option.getOptions())
                    System.out.print(" " + name + ":" + option.getArity());
            System.out.println();
        }
    }
}
'''


def cassandra_commands():
    """{the words of a command: {name of an option: whether it takes a value}}"""
    lib = real_cassandra.jars(VERSION)
    with tempfile.TemporaryDirectory() as folder:
        source = pathlib.Path(folder, 'Lister.java')
        source.write_text(LISTER)
        text = subprocess.check_output(['java', '-cp', f'{lib}/*', source, lib / f'cassandra-all-{VERSION}.jar'], text=True)
    commands = {}
    for owner, name, *options in map(str.split, text.splitlines()):
        words = (GROUPS[owner], name) if owner in GROUPS else (name,)
        commands[words] = {option[:-2]: option[-1] != '0' for option in options}
    return commands


def complaint(nodetool, *args):
    """The first line of the error; '' if the command line is accepted. No connection is made: 0 is not a port."""
    text = subprocess.run([nodetool, '-p', '0', *args], capture_output=True, text=True).stderr
    return '' if text.startswith('Port must be') else text.partition('\n')[0] or 'no error for port 0'


def option_complaint(nodetool, words, name, has_value):
    if text := complaint(nodetool, *words, name, *['0'] * has_value):  # 0, so that -p stays invalid
        return text
    needs_value = complaint(nodetool, *words, name).startswith('Missing argument')
    return '' if needs_value == has_value else 'takes a value' if needs_value else 'takes no value'


def main():
    if sys.argv[1:2] in (['-h'], ['--help']):
        return print(__doc__)
    nodetool = sys.argv[1] if len(sys.argv) > 1 else HERE.parents[2] / 'bin' / 'nodetool'
    commands, deliberate, others, accepted = cassandra_commands(), [], [], 0
    for words, options in sorted(commands.items()):
        complaints = {'': complaint(nodetool, *words)}
        if not complaints['']:
            complaints = {name: option_complaint(nodetool, words, name, options[name]) for name in sorted(options)}
        for name, text in complaints.items():
            reason = re.match(r'(?:nodetool: no \w+|\w+ does not support \S+): (.+)', text)
            accepted += not text
            if text:
                (deliberate if reason else others).append(f'  {" ".join([*words, name]).strip()}: {reason[1] if reason else text}')
    print('Deliberate differences:', *deliberate, 'Other differences:', *others or ['  none'], sep='\n')
    print(f'{len(commands)} commands of Cassandra {VERSION}; {accepted} combinations of command and option accepted')
    return 1 if others or not accepted else 0


if __name__ == '__main__':
    sys.exit(main())
