// An application that starts writes at given rates, whatever becomes of the earlier ones, and tries
// each four times. The driver has its defaults. Arguments: HOST PORT VALUE_BYTES, and then the rate
// of each second. Prints a JSON list with the successful and the failed attempts that have ended in
// each second. It logs in if the environment has ROLE and PASSWORD.
import com.datastax.oss.driver.api.core.CqlSession;
import com.datastax.oss.driver.api.core.CqlSessionBuilder;
import com.datastax.oss.driver.api.core.DefaultConsistencyLevel;
import com.datastax.oss.driver.api.core.cql.BoundStatement;
import com.datastax.oss.driver.api.core.cql.PreparedStatement;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.Random;
import java.util.StringJoiner;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;

public class Retrying
{
    static final int TRIES = 4, KEYS = 1000, FIRST_RATE = 3;
    static final long SECOND_NS = 1_000_000_000L;
    static final AtomicInteger successes = new AtomicInteger(), failures = new AtomicInteger();

    static void write(CqlSession session, BoundStatement statement, int tries)
    {
        session.executeAsync(statement).whenComplete((result, error) -> {
            (error == null ? successes : failures).incrementAndGet();
            if (error != null && tries > 1)
                write(session, statement, tries - 1);
        });
    }

    static void sleepUntil(long ns)
    {
        while (System.nanoTime() < ns)
            LockSupport.parkNanos(ns - System.nanoTime());
    }

    public static void main(String[] args)
    {
        CqlSessionBuilder builder =
            CqlSession.builder()
                .addContactPoint(new InetSocketAddress(args[0], Integer.parseInt(args[1])))
                .withLocalDatacenter("datacenter1");
        String role = System.getenv().getOrDefault("ROLE", "");
        if (!role.isEmpty())
            builder.withAuthCredentials(role, System.getenv("PASSWORD"));
        CqlSession session = builder.build();
        PreparedStatement insert = session.prepare("INSERT INTO b.retried (k, v) VALUES (?, ?)");
        Random random = new Random(1);
        byte[] value = new byte[Integer.parseInt(args[2])];
        random.nextBytes(value);
        StringJoiner seconds = new StringJoiner(",", "[", "]");
        long begin = System.nanoTime();
        for (int i = FIRST_RATE; i < args.length; i++, begin += SECOND_NS) {
            int rate = Integer.parseInt(args[i]);
            for (int n = 1; n <= rate; n++) {
                write(session,
                      insert.bind(random.nextInt(KEYS), ByteBuffer.wrap(value))
                          .setConsistencyLevel(DefaultConsistencyLevel.QUORUM),
                      TRIES);
                sleepUntil(begin + SECOND_NS * n / rate);
            }
            seconds.add("[" + successes.getAndSet(0) + "," + failures.getAndSet(0) + "]");
        }
        System.out.println(seconds);
        System.exit(0);
    }
}
