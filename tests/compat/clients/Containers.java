// Starts the image with Testcontainers' Cassandra module and the script init.cql, and prints a row.
import org.testcontainers.cassandra.CassandraContainer;
import org.testcontainers.utility.DockerImageName;

public class Containers {
    public static void main(String[] arguments) throws Exception {
        DockerImageName image = DockerImageName.parse("localhost/ilion:latest").asCompatibleSubstituteFor("cassandra");
        try (CassandraContainer container = new CassandraContainer(image).withInitScript("init.cql")) {
            container.start();
            System.out.println(container.execInContainer("cqlsh", "-e", "SELECT name FROM ks.t").getStdout());
        }
    }
}
