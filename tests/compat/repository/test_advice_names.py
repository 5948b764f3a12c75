"""The nodetool commands and options, properties and settings that messages and the manual recommend exist."""
import re

from conftest import ROOT

STRING = r'"(?:\\.|[^"\\\n])*"'
C_TOKEN = re.compile(rf'''(?s)/\*.*?\*/|'(?:\\.|[^'\\\n])*'|({STRING}(?:[\s\\]*{STRING})*)''')
SPLIT_STRING = re.compile(r'''["'`][\s\\]*\n\s*\+? ?f?["'`]''')
FOLDERS = [path.parent for path in ROOT.glob('*/meson.build') if path.parent.name not in ('tests', 'bench')]
FOLDERS += [ROOT / name for name in ('containers', 'debian', 'packaging', 'web')]

# In a message, a command follows one of these words. In the manual, it begins a code span or a line of a block.
NODETOOL = re.compile(r'(?m)(?:\b(?:[Rr]un|[Uu]se|[Ss]ee|[Cc]heck|with|by|until|when|then|or) |`|: |^[ $]*(?:bin/)?)'
                      r"nodetool (?!to |on )((?:-[\w-]+ (?:'[^']*' |[^-\s`][^\s`]* )?)*)([a-z_]+)\b(?!\.\.\.)"
                      r'([^`\n,;|"#]*?)(?=[`\n,;|"#]|$|\. )')
PROPERTY = re.compile(r'-D(cassandra\.[a-z_.]*[a-z])\b(?![_.]?[%*A-Z{])')
SETTING = re.compile(r'\b(?:[Ss]et|[Rr]aise|[Ll]ower|[Ee]nable|[Rr]emove|[Cc]orrect) `?([a-z]+_[a-z_.]*[a-z])\b(?![_(*])'
                     r'|`([a-z]+_[a-z_.]+): [^`]+`')


def texts():
    """The messages of each source file, one on each line, and the pages of the manual."""
    for page in ROOT / 'README.md', *ROOT.glob('docs/**/*.md'):
        yield page, page.read_text()
    for path in {path for folder in FOLDERS for path in folder.rglob('*')}:
        if path.suffix in ('.c', '.h', '.def'):
            yield path, SPLIT_STRING.sub('', '\n'.join(filter(None, C_TOKEN.findall(path.read_text()))).replace('"\n"', '"\n;"'))
        elif path.suffix in ('.py', '.js', '.sh', '.yaml', '.yml', '.default', '.service', '.postinst'):
            yield path, SPLIT_STRING.sub('', path.read_text())


TEXTS = [(path.relative_to(ROOT), text) for path, text in texts()]


def nodetool_commands():
    """The options of each command, from the reference that test_manual.py compares with the program."""
    def options(table):
        return {name for terms in re.findall(r'(?m)^[|-] ((?:`-[^`]+`(?:, )?)+)', table)
                for name in re.findall(r'(?<=[`,])-[^ `,]+', terms)}

    *_, common, commands, own, _ = (ROOT / 'docs/reference/nodetool.md').read_text().split('\n## ')
    own = {name: options(section) for section in own.split('\n### ') for name in section.partition('\n')[0].split(', ')}
    return {name: options(common) | own.get(name, set()) for names in re.findall(r'(?m)^\| `([\w, ]+)', commands)
            for name in re.findall(r'(?:^|, )(\w+)', names)}


def settings():
    """Those that have an effect, by their whole name and by its last part."""
    rows = ''.join(path.read_text() for path in ROOT.glob('config/**/*.def'))
    rows = re.findall(r'(?m)^(?!IGNORED|REFUSED)[A-Z]+\((?:\w+, )?"([\w.]+)"', rows)
    return {*rows, *(name.rpartition('.')[2] for name in rows)}


def test_nodetool_commands_and_options():
    commands = nodetool_commands()
    found = [(path, command, re.findall(r'(?<![\w-])--?[a-z][\w-]*', f'{before} {after}'))
             for path, text in TEXTS if path.name != 'nodetool.md' for before, command, after in NODETOOL.findall(text)]
    assert len(found) > 200
    assert not [f'{path}: nodetool {command} {options}' for path, command, options in found
                if command not in commands or set(options) - commands[command]]


def test_properties():
    known = settings()
    found = [(path, name) for path, text in TEXTS for name in PROPERTY.findall(text)]
    assert len(found) > 30
    assert not [f'{path}: -D{name}' for path, name in found if name.removeprefix('cassandra.settings.') not in known]


def test_settings():
    table_options = ''.join(path.read_text() for path in (*ROOT.glob('model/schema/options/*'), ROOT / 'cql/schema/ddl_options.c'))
    known = settings() | set(re.findall(r'"(\w+)"', table_options)) | {'tls_config'}  # that one is Prometheus's
    found = [(path, name) for path, text in TEXTS for names in SETTING.findall(text) for name in names if name]
    assert len(found) > 50
    assert not [f'{path}: {name}' for path, name in found if name not in known]
