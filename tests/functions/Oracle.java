import java.io.*;
import java.lang.reflect.*;
import java.net.*;
import java.nio.ByteBuffer;
import java.nio.file.*;
import java.util.*;
import javax.tools.*;
import org.apache.cassandra.cql3.functions.UDHelper;
import org.apache.cassandra.cql3.functions.types.TypeCodec;
import org.apache.cassandra.transport.ProtocolVersion;

/** Prints what the JDK gives for each function of a file like tests/unit/cql/bodies.txt. */
public class Oracle {
    static final String HEAD = "import java.util.*; import java.math.*; import java.text.*; public class Bodies {";
    static final Map<String, String> RETURNS = Map.of("text", "String", "int", "Integer", "bigint", "Long",
        "boolean", "Boolean", "tinyint", "Byte", "double", "Double", "uuid", "UUID");
    static List<String[]> arguments = new ArrayList<>(), functions = new ArrayList<>();
    static List<TypeCodec<Object>> codecs = new ArrayList<>();

    @SuppressWarnings("unchecked")
    static String method(int index) {
        String[] f = functions.get(index);
        var types = UDHelper.typeTokens(codecs.toArray(new TypeCodec[0]), f[0].equals("boxed"));
        var parameters = new StringJoiner(", ");
        for (int i = 0; i < types.length; i++)
            if (uses(f, i))
                parameters.add(types[i] + " " + arguments.get(i)[1]);
        return "public static " + RETURNS.get(f[1]) + " f" + index + "(" + parameters + ") { " + f[2] + " }";
    }

    static boolean uses(String[] f, int argument) {
        return Arrays.asList(f[2].split("\\W+")).contains(arguments.get(argument)[1]);
    }

    /** Blanks the lines that javac refuses. Each round reaches a later phase of the compiler. */
    static void compile(List<String> lines, Path source) throws IOException {
        JavaCompiler javac = ToolProvider.getSystemJavaCompiler();
        var options = List.of("-Xmaxerrs", "100000", "-nowarn", "-proc:none", "-XDstringConcat=inline");
        for (boolean done = false; !done;) {
            var found = new DiagnosticCollector<JavaFileObject>();
            var files = javac.getStandardFileManager(null, null, null).getJavaFileObjects(Files.write(source, lines));
            done = javac.getTask(null, null, found, options, null, files).call();
            for (var d : found.getDiagnostics())
                if (d.getKind() == Diagnostic.Kind.ERROR)
                    lines.set((int) d.getLineNumber() - 1, "");
        }
    }

    static String call(Method method, String[] f) throws Exception {
        var values = new ArrayList<Object>();
        for (int i = 0; i < arguments.size(); i++) {
            String hex = arguments.get(i)[3];
            if (uses(f, i))
                values.add(hex.equals("null") ? null
                    : codecs.get(i).deserialize(ByteBuffer.wrap(HexFormat.of().parseHex(hex)), ProtocolVersion.V4));
        }
        try {
            return String.valueOf(method.invoke(null, values.toArray())).replaceAll("[\\x00-\\x1f]", "~");
        } catch (InvocationTargetException e) {
            return "!" + e.getCause().getClass().getSimpleName();
        }
    }

    public static void main(String[] args) throws Exception {
        Path input = Path.of(args[0]);
        for (String line : Files.readAllLines(input))
            (line.startsWith("argument") ? arguments : functions).add(line.split("\t"));
        for (String[] a : arguments)
            codecs.add(UDHelper.codecFor(UDHelper.driverTypeFromAbstractType(
                a[2].replaceAll("\\w+Type", "org.apache.cassandra.db.marshal.$0"))));
        var lines = new ArrayList<>(List.of(HEAD));
        for (int i = 0; i < functions.size(); i++)
            lines.add(method(i));
        lines.add("}");
        compile(lines, input.resolveSibling("Bodies.java"));
        var methods = new HashMap<String, Method>();
        for (Method m : new URLClassLoader(new URL[] {input.getParent().toUri().toURL()}).loadClass("Bodies").getMethods())
            methods.put(m.getName(), m);
        var results = new ArrayList<String>();
        for (int i = 0; i < functions.size(); i++)
            results.add(methods.containsKey("f" + i) ? call(methods.get("f" + i), functions.get(i)) : "refused");
        Files.write(Path.of(args[1]), (String.join("\n", results) + "\n").getBytes("UTF-8"));
    }
}
