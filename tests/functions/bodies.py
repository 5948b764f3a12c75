"""Random function bodies over the arguments of tests/unit/cql/bodies.txt; most are well typed.

A form is Java with holes: <int> stands for an expression of that type, <=int> for a variable of it.
"""
import random
import re
import struct

VARIABLES = {  # by type: the arguments and the variables that a body declares on demand
    'boolean': ['z', 'vz'], 'byte': ['y', 'vy'], 'short': ['h', 'vh'], 'char': ['vc'], 'int': ['i', 'j', 'k', 'vi'],
    'long': ['w', 'vw'], 'float': ['f', 'vf'], 'double': ['d', 'vd'], 'Integer': ['bi', 'bn'], 'Long': ['bw'],
    'Character': ['bc'], 'String': ['s', 'vs'], 'Builder': ['sb'], 'BigInteger': ['v'], 'BigDecimal': ['n'],
    'List': ['l', 'vl'], 'Set': ['e', 've'], 'Map': ['m', 'vm'], 'Date': ['ts'], 'Object': ['vo'], 'Tuple': ['t'],
}
DECLARATIONS = {
    'vz': 'boolean vz = false;', 'vy': 'byte vy = 100;', 'vh': 'short vh = -3;', 'vc': "char vc = 'x';",
    'vi': 'int vi = 2;', 'vw': 'long vw = 7;', 'vf': 'float vf = 3;', 'vd': 'double vd = 1;',
    'bi': 'Integer bi = 127;', 'bn': 'Integer bn = null;', 'bw': 'Long bw = 128L;', 'bc': "Character bc = 'b';",
    'vs': 'String vs = "fig";', 'sb': 'StringBuilder sb = new StringBuilder("q");', 'vo': 'Object vo = 7;',
    'vl': 'List<Integer> vl = new LinkedList<>(l);', 've': 'Set<String> ve = new HashSet<>(e);',
    'vm': 'Map<String, Integer> vm = new HashMap<>(m);',
}
ALIASES = {
    'num': 'byte short char int int long float double Integer Long Character'.split(),
    'whole': 'byte short char int int long Integer Character'.split(),
    'any': [*VARIABLES, 'Other', 'String', 'int', 'double'],
}
WORDS = {
    'op': '+ - * / %', 'bit': '& | ^ << >> >>>', 'cmp': '== != < <= > >=', 'step': '++ --', 'small': '0 1 2 3 1 0 -1',
    'big': 'add subtract multiply divide remainder', 'extreme': 'max min',
    'math': 'sqrt floor ceil rint toDegrees toRadians signum abs',
    'inexact': 'sin cos tan asin acos atan exp log log10 cbrt',
    'list': 'ArrayList LinkedList', 'set': 'HashSet TreeSet LinkedHashSet', 'map': 'HashMap TreeMap LinkedHashMap',
    'type': 'byte short char int long float double boolean Integer Long Double Character Byte Object Number String var',
    'thrown': 'Exception RuntimeException NullPointerException IndexOutOfBoundsException IllegalArgumentException '
              'ArithmeticException NumberFormatException ClassCastException Throwable',
    'numeral': '"12" "-128" "+7" "" "-" "2147483648" "-9223372036854775808" "1.50" "1e3" ".5" "1." "0x1p3" "1f" "NaN" '
               '"-Infinity" "\\t3" "\\u0663" "1e" "0.000" "1E-9" "-0" "300" "1_0" "12.5E+2" "inf" none',
    'key': 'q q*64 q*1024L (double)q q/4f "k"+q (char)(q*128) BigInteger.valueOf(q*64) BigDecimal.valueOf(q*.5) '
           'q*4294967297L q*65537',
}
LEAVES = {
    'boolean': 'true false Boolean.TRUE', 'byte': '(byte)200 (byte)1', 'short': '(short)70000 (short)2',
    'char': "'a' '\\u00e9' '\\n' '\\177' ',' '\\'' 'ö' '\\ud83d'",
    'int': '0 1 2 3 -1 16 97 128 0xFFFFFFFF 017 0b11 1_000 Integer.MAX_VALUE -2147483648',
    'long': '0L 3L -1L 0x8000000000000000L Long.MAX_VALUE 16777217L', 'float': '0f 0.1f -2.5f 1e10f',
    'double': '0.0 -0.0 0.5 2. 1e-4 2e23 Double.NaN Double.POSITIVE_INFINITY 0.49999999999999994 Math.PI',
    'String': '"" "a" "fig" "b" "\\u00e9" "\\t,a,,b,," "ΟΔΟΣ" "İǆﬁ" "😀" "\\0" "fIg" none',
    'Other': 'u ip day du p null',
}
FORMS = {kind: [form.strip() for form in re.split(r' ; |\n', text.strip())] for kind, text in {
    'boolean': '''<num> <cmp> <num> ; <num> == <num> ; !<boolean> ; <boolean> && <boolean> ; <boolean> || <boolean>
        <boolean> ^ <boolean> ; Objects.equals(<any>, <any>) ; <Object>.equals(<any>) ; <String>.equals(<String>)
        <String> == <String> ; <String>.contains(<Builder>) ; <String>.startsWith(<String>) ; <String>.endsWith(<String>)
        <String>.equalsIgnoreCase(<String>) ; <String>.isEmpty() ; <List>.contains(<num>) ; <List>.remove(<Integer>)
        <List>.add(<int>) ; <List>.addAll(<List>) ; <Set>.add(<String>) ; <Set>.remove(<any>) ; <Set>.equals(<Set>)
        <Set>.addAll(<Set>) ; <Map>.equals(<Map>) ; <Map>.containsKey(<any>) ; <Map>.values().remove(<Integer>)
        <Map>.isEmpty() ; Boolean.parseBoolean(<String>) ; Double.isNaN(<num>) ; <BigDecimal>.equals(<BigDecimal>)
        <Tuple>.isNull(<small>) ; <List>.equals(<List>) ; <any> == <any> ; <Map>.entrySet().equals(<Map>.entrySet())''',
    'byte': '(byte) <num> ; <=byte><step> ; <=byte> <op>= <num> ; Byte.valueOf(<numeral>) ; <BigInteger>.byteValue()',
    'short': '(short) <num> ; <step><=short> ; <=short> <bit>= <whole> ; new Short(<numeral>) ; <Long>.shortValue()',
    'char': '(char) <num> ; <String>.charAt(<small>) ; <Builder>.charAt(<small>) ; <=char> += <num> ; <boolean> ? <char> : 98',
    'int': '''<int> <op> <int> ; <char> <op> <byte> ; <int> <bit> <short> ; -<int> ; ~<char> ; +<byte> ; (int) <num>
        (int) <Object>
        <=int><step> ; <=int> <op>= <num> ; <Integer> ; <String>.length() ; <String>.indexOf(<String>)
        <String>.indexOf(<char>)
        <String>.lastIndexOf(<String>) ; <String>.lastIndexOf(128512) ; <String>.compareTo(<String>)
        Integer.parseInt(<numeral>)
        Math.abs(<int>) ; Math.round(<float>) ; Math.round(<long>) ; Double.compare(<num>, <num>)
        Long.compare(<whole>, <long>)
        <BigDecimal>.compareTo(<BigDecimal>) ; <BigInteger>.compareTo(<BigInteger>) ; <BigDecimal>.intValue() ; <List>.size()
        <List>.indexOf(<num>) ; <String>.split(",").length ; <Tuple>.getInt(<small>) ; p.getInt("X") ; u.compareTo(u2)
        b.compareTo(b2) ; <Date>.compareTo(<Date>) ; day.getYear() + day.getMonth() * day.getDay()
        <Character>.compareTo(<char>)''',
    'long': '''<long> <op> <whole> ; <whole> <bit> <long> ; (long) <num> ; <=long> <bit>= <whole>
        Math.round(<double>) ; <Long>
        Long.parseLong(<numeral>) ; <BigInteger>.longValue() ; <Date>.getTime() ; Math.<extreme>(<long>, <whole>)
        p.getLong(<small>)''',
    'float': '''<float> <op> <whole> ; (float) <num> ; -<float> ; Float.parseFloat(<numeral>) ; Math.signum(<whole>)
        <random_float>
        <BigDecimal>.floatValue() ; Math.<extreme>(<float>, <long>) ; new Float(<num>) ; <=float><step> ; <random_float>''',
    'double': '''<double> <op> <num> ; <boolean> ? <num> : <num> ; <=double> = <num> ; Math.<math>(<num>)
        Math.<extreme>(<num>, <num>)
        Double.parseDouble(<numeral>) ; Double.valueOf(<num>) ; <BigInteger>.doubleValue()
        <BigDecimal>.doubleValue() ; <random_double>
        (float) Math.<inexact>(<num>) ; (float) Math.pow(<num>, <num>) ; (float) Math.hypot(<num>, <num>) ; -<double>
        (float) Math.atan2(<num>, <num>) ; <Tuple>.getDouble(2) ; <random_double>''',
    'Integer': '''Integer.valueOf(<whole>) ; new Integer(<int>) ; Integer.valueOf(<numeral>) ; <List>.get(<small>)
        <=Integer><step>
        <List>.remove(<small>) ; <List>.set(<small>, <int>) ; <Map>.get(<String>) ; <Map>.put(<String>, <Integer>)
        (Integer) <Object>
        <Map>.putIfAbsent(<String>, <int>) ; <Map>.getOrDefault(<String>, <int>) ; <Map>.remove(<String>)
        <boolean> ? <int> : null''',
    'Long': 'Long.valueOf(<whole>) ; <=Long> += <whole> ; new Long(<numeral>)',
    'Character': '(Character) <char> ; <step><=Character>',
    'String': '''<String> + <any> ; <any> + <String> ; String.valueOf(<any>) ; <Object>.toString()
        <=String> += <any> ; <String>.trim()
        <String>.substring(<small>) ; <String>.substring(<small>, <small>) ; <Builder>.substring(<small>)
        <String>.toUpperCase()
        <String>.toLowerCase() ; <String>.replace(<String>, <String>) ; <String>.replace(<char>, <char>)
        <String>.concat(<String>)
        String.join("|", <String>.split(",")) ; String.join("|", <String>.split("")) ; <String>.split("\\\\,a")[<small>]
        String.join(<String>, <Set>) ; new String(<Builder>) ; Integer.toString(<whole>) ; Double.toString(<num>)
        <Tuple>.getString(1)
        new SimpleDateFormat("yyyy-MM-dd'T''x'HH:mm:ss.SSS E EEEE MMM MMMM yy h a D z").format(<Date>)
        new SimpleDateFormat("y k K u Z X zzzz ''SSSS").format(<Object>) ; new SimpleDateFormat(<String>).format(<long>)''',
    'Builder': '''new StringBuilder(<small>) ; new StringBuilder(<char>) ; new StringBuilder(<String>) ; <Builder>.append(<any>)
        <Builder>.reverse()''',
    'BigInteger': '''<BigInteger>.<big>(<BigInteger>) ; <BigInteger>.mod(<BigInteger>) ; new BigInteger(<numeral>)
        BigInteger.valueOf(<whole>)''',
    'BigDecimal': '''<BigDecimal>.<big>(<BigDecimal>) ; <BigDecimal>.<big>(<BigDecimal>) ; new BigDecimal(<numeral>)
        new BigDecimal(<num>)
        BigDecimal.valueOf(<num>) ; new BigDecimal(<BigInteger>) ; new BigDecimal("<small>25E<small>")
        new BigDecimal("<small>0E<small>")''',
    'List': '''new <list><Integer >(<List>) ; new <list><>(<Map>.values()) ; new ArrayList<Integer >(<small>)
        p.getList("l", Integer.class)''',
    'Set': '''new <set><>(<Set>) ; new <set><String >() ; <Map>.keySet() ; new HashSet<String >(<small>)
        <boolean> ? <Set> : <Set>''',
    'Map': 'new <map><>(<Map>) ; new <map><String, Integer>() ; new HashMap<String, Integer>(<small>)',
    'Date': 'new Date(<long>) ; new Date(<int> * 86400123L)',
    'Object': '(Object) <any> ; (Object) (<boolean> ? <any> : <any>) ; <Map>.entrySet() ; <Map>.values()',
    'Tuple': '<Tuple>.setInt(<small>, <whole>) ; <Tuple>.setString(1, <String>) ; <Tuple>.setDouble(2, <num>)',
}.items()}
STATEMENTS = [
    'out += <any>;', 'out += <any> + ";";', 'out += <num>;', '<=num> = <num>;', '<=num> <op>= <num>;', '<=any> = <any>;',
    '{ <type> x# = <num>; out += x#; }', '{ final int c# = <int>; byte x# = c#; out += x#; }', 'out += (<type>) <any>;',
    'if (<boolean>) <statement> else <statement>', '{ int x#; if (<boolean> && (x# = 1) > 0) out += x#; }',
    '{ int x#; if (<boolean>) x# = 1; else <statement> out += x#; }', 'if (<boolean>) return out;', 'return out + <any>;',
    'for (int x# = 0; x# < 3; x#++) { if (<boolean>) continue; <statement> }', 'do <statement> while (false);',
    '{ int x# = 0; while (true) { if (x#++ > 1) break; <statement> } }',
    'for (<type> x# : <List>) { out += x#; <statement> }',
    'for (String x# : <Set>) { out += x#; <statement> }', 'for (Integer x# : <=List>) if (<boolean>) <=List>.remove(x#);',
    'for (Map.Entry<String, Integer> x# : <Map>.entrySet()) { <statement> out += x#.getKey() + x#.getValue(); }',
    "switch (<whole>) { case 1: out += 1; case 'a': <statement> break; default: out += 0; case 7: out += 7; }",
    'switch (<String>) { case "fig": <statement> case "" + "a": out += 1; }',
    'try { <statement> } catch (<thrown> x#) { out += "caught"; }', 'if (<boolean>) throw new <thrown>("x");',
    '<=List>.add(<small>, <Integer>);', 'Collections.sort(<=List>);', '<=Map>.keySet().remove(<String>);',
    '<=Map>.values().clear();', '<=Set>.clear();', '<=Map>.put(<String>, <int>);', '<=List>.remove(<whole>);',
    '{ List x# = <=List>; x#.add(<any>); out += x#; }', '{ List<? extends Number> x# = <List>; out += x#.get(0).intValue(); }',
    '{ Set<Object > x# = new <set><>(); x#.add(<any>); x#.add(<any>); out += x#.size(); }',
    '{ Set<Object > x# = new HashSet<>(e); x#.add(<num>); x#.add(<Other>); x#.add(<BigDecimal>); x#.add(<Map>); '
    'x#.add(<Tuple>); x#.add(<Date>); x#.add(<List>); out += x#; }',
    '{ Map<Object, Integer> x# = new <map><>(); for (int r = 0, q = <small> + 5; r < 300; r++) { q = (q * 37 + r) % 101; '
    'Object key = <key>; if (r % 5 < (r < 200 ? 4 : 2)) x#.put(key, r); else x#.remove(key); } out += x#; }',
]
RETURNS = {'int': 'int', 'bigint': 'long', 'boolean': 'boolean', 'tinyint': 'byte'}


class Generator:
    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        self.names = 0

    def real(self, kind: str) -> str:
        if kind == 'float':
            bits = struct.pack('>I', self.random.randrange(1, 0x7f800000))
            return float(struct.unpack('>f', bits)[0]).hex() + 'f'
        exponent = self.random.choice([self.random.randint(-1070, 1020), self.random.randint(-30, 90)])
        return str(self.random.choice([1, 1 + self.random.random(), 1 + self.random.randrange(64) / 64]) * 2.0 ** exponent)

    def fill(self, form: str, depth: int) -> str:
        self.names += 1
        return re.sub(r'<(=?)(\w+)>', lambda hole: self.hole(hole[2], bool(hole[1]), depth - 1) or hole[0],
                      form.replace('#', str(self.names))).replace(' >(', '>(')

    def hole(self, kind: str, variable: bool, depth: int) -> str:
        choice = self.random.choice
        if kind in WORDS:
            return choice(WORDS[kind].split())
        if kind == 'statement':
            return self.fill(choice(STATEMENTS if depth > 1 else STATEMENTS[:5]), max(depth, 1))
        if kind.startswith('random_'):
            return self.real(kind[7:])
        if self.random.random() < 0.01:
            kind = 'any'
        kind = choice(ALIASES.get(kind, [kind]))
        if variable:
            return choice(VARIABLES.get(kind, ['vo']))
        if kind in FORMS and depth > 0 and self.random.random() < 0.75:
            return f'({self.fill(choice(FORMS[kind]), depth)})'
        return f'({choice(VARIABLES.get(kind, []) + LEAVES.get(kind, "").split())})'

    def function(self) -> tuple[str, str, str]:
        """The mode, the result type and the body."""
        returns, chance = 'text', self.random.random()
        if chance < 0.08:
            returns = self.random.choice(list(RETURNS))
            body = self.fill(f'return <{self.random.choice([RETURNS[returns], "num"])}>;', 2)
        elif chance < 0.55:
            body = self.fill('return "" + <any> + " " + <any>;', self.random.randint(2, 4))
        else:
            body = self.fill('String out = ""; <statement> <statement> return out', 4)
        used = [name for names in VARIABLES.values() for name in names if re.search(rf'\b{name}\b', body)]
        if not body.endswith(';'):
            body += ''.join(f' + " " + {name}' for name in used) + ';'
        declarations = [DECLARATIONS[name] for name in used if name in DECLARATIONS]
        return self.random.choice(['boxed', 'primitive']), returns, ' '.join([*declarations, body])
