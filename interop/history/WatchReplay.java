import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.cache.CuratorCache;
import org.apache.curator.retry.RetryForever;
import org.apache.zookeeper.AddWatchMode;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.Op;
import org.apache.zookeeper.WatchedEvent;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;

/**
 * Disconnects watchers at random while a writer changes their subtree.
 * Arguments: clients, disconnects, then the client ports.
 */
public final class WatchReplay {
    private static final String ROOT = "/watched";
    private static final int TIMEOUT_MS = 60_000;
    /** Every event is unique; this is its place in the order of commits. */
    private static final Map<String, Integer> ORDER = new ConcurrentHashMap<>();
    private static final AtomicLong RECEIVED = new AtomicLong();
    private static final AtomicLong REPEATED = new AtomicLong();

    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> fail(error.toString()));
        int disconnects = Integer.parseInt(args[1]);
        List<Integer> ports = Arrays.stream(args).skip(2).map(Integer::valueOf).toList();
        ZooKeeper writer = connect("127.0.0.1:" + ports.get(0));
        writer.create(ROOT, null, ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT);

        List<Listener> listeners = new ArrayList<>();
        List<CuratorCache> caches = new ArrayList<>();
        List<Runnable> cutters = new ArrayList<>();
        AtomicInteger left = new AtomicInteger(disconnects);
        for (int i = 0; i < Integer.parseInt(args[0]); i++) {
            Proxy proxy = new Proxy(ports);
            Listener listener = new Listener(i % 2 == 0);
            listener.watch(i % 5 == 0 ? withCache(proxy, caches) : connect(proxy.connectString()));
            listeners.add(listener);
            cutters.add(() -> disconnect(proxy, listener, left));
        }
        List<Thread> threads = cutters.stream().map(Proxy::start).toList();
        Random random = new Random();
        while (threads.stream().anyMatch(Thread::isAlive)) {
            write(writer, 1 + random.nextInt(3));
            Thread.sleep(random.nextInt(100));
        }

        for (Listener listener : listeners) {
            await("a watcher missed the last events", () -> listener.next == ORDER.size());
        }
        Map<String, Integer> versions = new HashMap<>();
        for (String child : writer.getChildren(ROOT, false)) {
            versions.put(ROOT + "/" + child, writer.exists(ROOT + "/" + child, false).getVersion());
        }
        versions.put(ROOT, 0);
        for (CuratorCache cache : caches) {
            await("a CuratorCache differs from the tree", () -> {
                Map<String, Integer> cached = new HashMap<>();
                cache.stream().forEach(node -> cached.put(node.getPath(), node.getStat().getVersion()));
                return cached.equals(versions);
            });
        }
        System.out.printf(
                "%d disconnects of %d clients, %d of them with a CuratorCache: %d events in order, none missed;"
                        + " %d repeated, each received after its client's last reply%n",
                disconnects, listeners.size(), caches.size(), RECEIVED.get(), REPEATED.get());
        Runtime.getRuntime().halt(0);
    }

    private static ZooKeeper connect(String servers) throws Exception {
        return new ZooKeeper(servers, TIMEOUT_MS, event -> {});
    }

    private static ZooKeeper withCache(Proxy proxy, List<CuratorCache> caches) throws Exception {
        CuratorFramework curator = CuratorFrameworkFactory.builder()
                .connectString(proxy.connectString())
                .ensembleTracker(false)
                .sessionTimeoutMs(TIMEOUT_MS)
                .retryPolicy(new RetryForever(100))
                .build();
        curator.start();
        curator.blockUntilConnected();
        CuratorCache cache = CuratorCache.build(curator, ROOT);
        cache.start();
        caches.add(cache);
        return curator.getZookeeperClient().getZooKeeper();
    }

    /** One transaction. Node n is created, changed a little later, and then deleted. */
    private static void write(ZooKeeper writer, int count) throws Exception {
        List<Op> ops = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            int step = ORDER.size();
            boolean isCreate = step < 6 || step % 3 == 0;
            int node = step < 6 ? step : isCreate ? 4 + step / 3 : step / 3 - 2 + (step % 3 == 1 ? 2 : 0);
            String path = ROOT + "/n" + node;
            if (isCreate) {
                ORDER.put("NodeCreated " + path, step);
                ops.add(Op.create(path, null, ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT));
            } else if (step % 3 == 1) {
                ORDER.put("NodeDataChanged " + path, step);
                ops.add(Op.setData(path, new byte[1], -1));
            } else {
                ORDER.put("NodeDeleted " + path, step);
                ops.add(Op.delete(path, -1));
            }
        }
        writer.multi(ops);
    }

    /** Some cuts fall into the replay, and some lose what the server has already sent. */
    private static void disconnect(Proxy proxy, Listener listener, AtomicInteger left) {
        Random random = new Random();
        try {
            while (left.getAndDecrement() > 0) {
                Thread.sleep(random.nextInt(200));
                listener.connects.drainPermits();
                proxy.cut(random.nextBoolean() ? 0 : random.nextInt(100));
                if (!listener.connects.tryAcquire(TIMEOUT_MS, TimeUnit.MILLISECONDS)) {
                    fail("a client does not reconnect");
                }
            }
        } catch (Exception e) {
            fail(e.toString());
        }
    }

    private static void await(String failure, Callable<Boolean> condition) throws Exception {
        long deadline = System.nanoTime() + TIMEOUT_MS * 1_000_000L;
        while (!condition.call()) {
            if (System.nanoTime() > deadline) {
                fail(failure);
            }
            Thread.sleep(10);
        }
    }

    private static void fail(String why) {
        System.out.println("FAILED: " + why);
        Runtime.getRuntime().halt(1);
    }

    /** Checks the events of a persistent recursive watch. All callbacks run on one thread. */
    private static final class Listener implements Watcher {
        final Semaphore connects = new Semaphore(0);
        volatile int next;
        /** The events before this one were followed by a reply, so they must not come again. */
        private int confirmed;
        private final boolean readsAfterEvents;
        private volatile ZooKeeper client;

        Listener(boolean readsAfterEvents) {
            this.readsAfterEvents = readsAfterEvents;
        }

        void watch(ZooKeeper client) throws Exception {
            this.client = client;
            // The server may not have the root yet.
            await("no root", () -> client.exists(ROOT, false) != null);
            client.addWatch(ROOT, this, AddWatchMode.PERSISTENT_RECURSIVE);
        }

        @Override
        public void process(WatchedEvent event) {
            if (event.getType() == Event.EventType.None) {
                if (event.getState() == Event.KeeperState.SyncConnected) {
                    connects.release();
                } else if (event.getState() != Event.KeeperState.Disconnected) {
                    fail("a client is " + event.getState());
                }
                return;
            }
            String name = event.getType() + " " + event.getPath();
            int place = ORDER.getOrDefault(name, -1);
            if (place > next) {
                fail("missed " + (place - next) + " events before " + name);
            } else if (place < confirmed) {
                fail("unexpected or repeated after a reply: " + name);
            } else if (place < next) {
                REPEATED.incrementAndGet();
            } else {
                next++;
                RECEIVED.incrementAndGet();
                if (readsAfterEvents) {
                    client.exists(ROOT, false, (code, path, context, stat) -> {
                        if (code == 0) {
                            confirmed = next;
                        }
                    }, null);
                }
            }
        }
    }
}
