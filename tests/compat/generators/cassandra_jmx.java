// Calls operations of a Cassandra's StorageService, for make_cassandra_sstables.py
// and migration_long.py.
// Argument: its JMX address and port. Each line of input is an operation and its arguments: one
// name, then a list. Each is answered by one line.
import java.util.*;
import javax.management.*;
import javax.management.remote.*;

class Jmx {
    static final String LIST = "[Ljava.lang.String;", TEXT = "java.lang.String";

    public static void main(String[] args) throws Exception {
        var url = new JMXServiceURL("service:jmx:rmi:///jndi/rmi://" + args[0] + "/jmxrmi");
        var server = JMXConnectorFactory.connect(url).getMBeanServerConnection();
        var bean = new ObjectName("org.apache.cassandra.db:type=StorageService");
        for (var in = new Scanner(System.in); in.hasNextLine(); System.out.println("done")) {
            String[] words = in.nextLine().split(" ");
            String[] rest = Arrays.copyOfRange(words, 2, words.length);
            try {
                server.invoke(bean, words[0], new Object[] {words[1], rest}, new String[] {TEXT, LIST});
            } catch (ReflectionException hasFlag) { // forceKeyspaceCompaction since 2.2
                server.invoke(bean, words[0], new Object[] {false, words[1], rest},
                              new String[] {"boolean", TEXT, LIST});
            }
        }
    }
}
