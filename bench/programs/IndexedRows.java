import java.util.Arrays;
import java.util.Comparator;

import org.apache.cassandra.db.marshal.Int32Type;
import org.apache.cassandra.dht.Murmur3Partitioner;
import org.apache.cassandra.io.sstable.CQLSSTableWriter;

/** The rows of indexes.py as files of a Cassandra, which takes statements slowly: DIRECTORY TABLE ROWS VALUES. */
public class IndexedRows
{
    public static void main(String[] args) throws Exception
    {
        int values = Integer.parseInt(args[3]);
        String text = "x".repeat(100);
        try (CQLSSTableWriter writer = CQLSSTableWriter.builder()
                .inDirectory(args[0])
                .forTable("CREATE TABLE " + args[1] + " (k int PRIMARY KEY, v int, w int, x text)")
                .using("INSERT INTO " + args[1] + " (k, v, w, x) VALUES (?, ?, ?, ?)")
                .withPartitioner(Murmur3Partitioner.instance)
                .sorted()
                .build())
        {
            for (Integer k : keysInOrder(Integer.parseInt(args[2])))
                writer.addRow(k, k % values, k % 1000, text);
        }
    }

    /** As their tokens are. */
    private static Integer[] keysInOrder(int n)
    {
        long[] token = new long[n];
        Integer[] keys = new Integer[n];
        for (int k = 0; k < n; k++)
        {
            token[k] = Murmur3Partitioner.instance.getToken(Int32Type.instance.decompose(k)).token;
            keys[k] = k;
        }
        Arrays.sort(keys, Comparator.comparingLong(k -> token[k]));
        return keys;
    }
}
