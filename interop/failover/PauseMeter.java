import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;

/**
 * Measures the longest time between two acknowledged writes of the Java client.
 *
 * <p>A line with a connect string starts a writer on each of its servers, and is answered with "opened". The next line
 * ends them, and is answered with the longest pause in microseconds.
 */
public final class PauseMeter extends Thread {
    private static final int SESSION_TIMEOUT_MS = 30_000;
    private static final int WARM_UP_WRITES = 500;

    private final Session session;
    private final String path;
    private volatile boolean isOver;
    private long longestNanos;

    private static final class Session extends ZooKeeper {
        Session(String servers) throws Exception {
            super(servers, SESSION_TIMEOUT_MS, event -> {});
        }

        boolean isConnectedTo(String server) throws Exception {
            exists("/", false);
            return server.endsWith(":" + ((InetSocketAddress) testableRemoteSocketAddress()).getPort());
        }
    }

    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String servers; (servers = input.readLine()) != null; ) {
            List<PauseMeter> writers = new ArrayList<>();
            for (String server : servers.split(",")) {
                writers.add(new PauseMeter(servers, server));
            }
            writers.forEach(Thread::start);
            System.out.println("opened");
            input.readLine();
            writers.forEach(writer -> writer.isOver = true);
            long longestNanos = 0;
            for (PauseMeter writer : writers) {
                writer.join();
                longestNanos = Math.max(longestNanos, writer.longestNanos);
            }
            System.out.println(longestNanos / 1000);
        }
    }

    private PauseMeter(String servers, String server) throws Exception {
        // The client picks a server at random. With only one to pick, it would wait a second longer to reconnect.
        Session candidate = new Session(servers);
        while (!candidate.isConnectedTo(server)) {
            candidate.close();
            candidate = new Session(servers);
        }
        session = candidate;
        path = session.create("/writer-", null, ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.EPHEMERAL_SEQUENTIAL);
        for (int i = 0; i < WARM_UP_WRITES; i++) {
            write();
        }
    }

    @Override
    public void run() {
        try (session) {
            for (long last = System.nanoTime(); !isOver; ) {
                write();
                long now = System.nanoTime();
                longestNanos = Math.max(longestNanos, now - last);
                last = now;
            }
        } catch (KeeperException | InterruptedException error) {
            throw new IllegalStateException(error);
        }
    }

    private void write() throws KeeperException, InterruptedException {
        while (true) {
            try {
                session.setData(path, new byte[1], -1);
                return;
            } catch (KeeperException.ConnectionLossException lost) {
                // The next attempt waits for the client's next connection.
            }
        }
    }
}
