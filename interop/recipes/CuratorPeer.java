import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.InterProcessLock;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.locks.InterProcessReadWriteLock;
import org.apache.curator.framework.recipes.locks.InterProcessSemaphoreV2;
import org.apache.curator.framework.recipes.locks.Lease;
import org.apache.curator.retry.RetryForever;
import org.apache.curator.x.discovery.ServiceDiscovery;
import org.apache.curator.x.discovery.ServiceDiscoveryBuilder;
import org.apache.curator.x.discovery.ServiceInstance;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.data.Stat;

/** Real Curator as a peer: {@code serve}, {@code contend} or {@code benchmark}, then the servers. */
public final class CuratorPeer {
    private static final long TRY_MS = 300;

    public static void main(String[] args) throws Exception {
        switch (args[0]) {
            case "serve" -> serve(connect(args[1], 30_000));
            case "contend" -> contend(args);
            default -> benchmark(args);
        }
        Runtime.getRuntime().halt(0);
    }

    private static CuratorFramework connect(String servers, int timeoutMs) {
        CuratorFramework client = CuratorFrameworkFactory.builder()
                .connectString(servers)
                // The tracker would switch to the servers' own addresses and bypass the test's proxies.
                .ensembleTracker(false)
                .sessionTimeoutMs(timeoutMs)
                .connectionTimeoutMs(timeoutMs)
                .retryPolicy(new RetryForever(100))
                .build();
        client.start();
        return client;
    }

    /** Answers each line of standard input with one line. */
    private static void serve(CuratorFramework client) throws Exception {
        Deque<AutoCloseable> held = new ArrayDeque<>();
        ServiceDiscovery<Object> discovery =
                ServiceDiscoveryBuilder.builder(Object.class).client(client).basePath("/services").build();
        discovery.start();
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = input.readLine()) != null; ) {
            System.out.println(answer(client, discovery, held, line.split(" ")));
        }
    }

    private static Object answer(
            CuratorFramework client, ServiceDiscovery<Object> discovery, Deque<AutoCloseable> held, String[] words)
            throws Exception {
        String path = words[words.length - 1];
        // `take` waits as long as necessary, and `try` only briefly.
        long waitMs = words[0].equals("take") ? 60_000 : TRY_MS;
        switch (words[0].equals("take") || words[0].equals("try") ? words[1] : words[0]) {
            case "mutex":
                return acquire(new InterProcessMutex(client, path), waitMs, held);
            case "read":
                return acquire(new InterProcessReadWriteLock(client, path).readLock(), waitMs, held);
            case "write":
                return acquire(new InterProcessReadWriteLock(client, path).writeLock(), waitMs, held);
            case "permit":
                Lease lease = new InterProcessSemaphoreV2(client, path, 2).acquire(waitMs, TimeUnit.MILLISECONDS);
                return lease != null && held.add(lease);
            case "election":
                LeaderLatch latch = new LeaderLatch(client, path, "peer");
                latch.start();
                if (latch.await(waitMs, TimeUnit.MILLISECONDS)) {
                    return held.add(latch);
                }
                latch.close();
                return false;
            case "leader":
                return new LeaderLatch(client, path).getLeader().getId();
            case "increment":
                return new DistributedAtomicLong(client, path, new RetryForever(10)).increment().postValue();
            case "register":
                discovery.registerService(
                        ServiceInstance.builder().name(path).address("java.example").port(7).payload("x").build());
                return true;
            case "discover":
                return discovery.queryForInstances(path).stream()
                        .map(it -> it.getAddress() + ":" + it.getPort() + " " + it.getServiceType() + " " + it.isEnabled())
                        .sorted()
                        .collect(Collectors.joining(","));
            case "release":
                while (!held.isEmpty()) {
                    held.pop().close();
                }
                return true;
            default:
                throw new IllegalArgumentException(String.join(" ", words));
        }
    }

    private static boolean acquire(InterProcessLock lock, long waitMs, Deque<AutoCloseable> held) throws Exception {
        return lock.acquire(waitMs, TimeUnit.MILLISECONDS) && held.add(lock::release);
    }

    private static final class FencedMutex extends InterProcessMutex {
        FencedMutex(CuratorFramework client, String path) {
            super(client, path);
        }

        String node() {
            return getLockPath();
        }
    }

    /** contend SERVERS PATH CONTENDERS SESSION_TIMEOUT_MS RESOURCE_PORT NAME; see fenced_resource.py. */
    private static void contend(String[] args) throws Exception {
        for (int i = 0; i < Integer.parseInt(args[3]); i++) {
            CuratorFramework client = connect(args[1], Integer.parseInt(args[4]));
            AtomicBoolean inDoubt = new AtomicBoolean();
            client.getConnectionStateListenable().addListener((c, state) -> inDoubt.set(!state.isConnected()));
            spawn(() -> {
                String reply = "";
                while (!reply.equals("stop")) {
                    FencedMutex mutex = new FencedMutex(client, args[2]);
                    try {
                        mutex.acquire();
                    } catch (KeeperException expired) {
                        continue;
                    }
                    Stat stat = client.checkExists().forPath(mutex.node());
                    if (stat != null) {
                        reply = update(Integer.parseInt(args[5]), args[6] + " " + stat.getCzxid(), inDoubt);
                    }
                    mutex.release();
                }
                return null;
            });
        }
        System.in.read();
    }

    private static String update(int port, String holder, AtomicBoolean inDoubt) throws Exception {
        try (Socket socket = new Socket("127.0.0.1", port)) {
            BufferedReader replies = new BufferedReader(new InputStreamReader(socket.getInputStream()));
            PrintStream requests = new PrintStream(socket.getOutputStream(), true);
            String reply = "more";
            while (reply.equals("more") && !inDoubt.get()) {
                for (String operation : new String[] {"read", "write"}) {
                    requests.print(operation + " " + holder + "\n");
                    reply = replies.readLine();
                }
            }
            return reply;
        }
    }

    /** benchmark SERVERS CONTENDERS WARM_UP_SECONDS SECONDS: prints hand-overs per second. */
    private static void benchmark(String[] args) throws Exception {
        AtomicLong handovers = new AtomicLong();
        for (int i = 0; i < Integer.parseInt(args[2]); i++) {
            InterProcessMutex mutex = new InterProcessMutex(connect(args[1], 30_000), "/benchmark/curator");
            spawn(() -> {
                while (true) {
                    mutex.acquire();
                    mutex.release();
                    handovers.incrementAndGet();
                }
            });
        }
        TimeUnit.SECONDS.sleep(Long.parseLong(args[3]));
        long before = handovers.get();
        long started = System.nanoTime();
        TimeUnit.SECONDS.sleep(Long.parseLong(args[4]));
        System.out.println(Math.round((handovers.get() - before) * 1e9 / (System.nanoTime() - started)));
    }

    /** An exception ends the process, which fails the test. */
    private static void spawn(Callable<Void> task) {
        new Thread(() -> {
            try {
                task.call();
            } catch (Exception e) {
                e.printStackTrace();
                Runtime.getRuntime().halt(1);
            }
        }).start();
    }
}
