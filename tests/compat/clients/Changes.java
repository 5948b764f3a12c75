// Follows the table shop.parcels (id int, state text, size box) with scylla-cdc-java's default
// settings, and prints one line for each row of the log. Arguments: HOST PORT.
import com.scylladb.cdc.lib.CDCConsumer;
import com.scylladb.cdc.model.worker.RawChange;
import com.scylladb.cdc.model.worker.cql.Field;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

public class Changes {
    static CompletableFuture<Void> print(RawChange row) {
        Map<String, Field> size = row.getCell("size").getUDT();
        System.out.printf("%d id=%d state=%s size=%s%n", row.getCell("cdc$operation").getByte(),
                row.getCell("id").getInt(), row.getCell("state").getString(),
                size == null ? null : "(" + size.get("width").getInt() + ")");
        return CompletableFuture.completedFuture(null);
    }

    public static void main(String[] arguments) {
        CDCConsumer.builder()
                .addContactPoint(arguments[0], Integer.parseInt(arguments[1]))
                .addTable("shop", "parcels")
                .withRawChangeConsumer(Changes::print)
                .build()
                .start();
    }
}
