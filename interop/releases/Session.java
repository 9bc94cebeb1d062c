import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;
import static org.apache.zookeeper.CreateMode.EPHEMERAL;
import static org.apache.zookeeper.CreateMode.EPHEMERAL_SEQUENTIAL;
import static org.apache.zookeeper.CreateMode.PERSISTENT;
import static org.apache.zookeeper.CreateMode.PERSISTENT_SEQUENTIAL;
import static org.apache.zookeeper.ZooDefs.Ids.CREATOR_ALL_ACL;
import static org.apache.zookeeper.ZooDefs.Ids.OPEN_ACL_UNSAFE;
import static org.apache.zookeeper.ZooDefs.Ids.READ_ACL_UNSAFE;

import java.util.List;
import java.util.TreeSet;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.Op;
import org.apache.zookeeper.OpResult;
import org.apache.zookeeper.WatchedEvent;
import org.apache.zookeeper.Watcher.Event.KeeperState;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.data.Stat;

/**
 * Sends the requests of ZooKeeper 3.4 except SASL, and prints the results and events without times and ids.
 * The argument is the server's address. The caller restarts the server after the line "@restart".
 */
public final class Session {
    private static final int TIMEOUT_MS = 40_000;
    private static final BlockingQueue<WatchedEvent> EVENTS = new LinkedBlockingQueue<>();

    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            System.exit(1);
        });
        ZooKeeper client = new ZooKeeper(args[0], TIMEOUT_MS, EVENTS::add);
        awaitState(KeeperState.SyncConnected);
        show("timeout", client::getSessionTimeout);
        nodes(client);
        multi(client);
        watches(client);
        access(client);
        otherSession(client, args[0]);
        restart(client, args[0]);
        client.close();
    }

    private static void nodes(ZooKeeper client) throws Exception {
        show("create", () -> client.create("/a", bytes("\u00e4"), OPEN_ACL_UNSAFE, PERSISTENT));
        show("create again", () -> client.create("/a", null, OPEN_ACL_UNSAFE, PERSISTENT));
        show("no parent", () -> client.create("/none/a", null, OPEN_ACL_UNSAFE, PERSISTENT));
        show("sequential", () -> client.create("/a/s-", null, OPEN_ACL_UNSAFE, PERSISTENT_SEQUENTIAL));
        show("both", () -> client.create("/a/s-", null, OPEN_ACL_UNSAFE, EPHEMERAL_SEQUENTIAL));
        show("ephemeral", () -> client.create("/a/e", null, OPEN_ACL_UNSAFE, EPHEMERAL));
        show("below it", () -> client.create("/a/e/x", null, OPEN_ACL_UNSAFE, PERSISTENT));
        show("get", () -> new String(client.getData("/a", false, null), UTF_8).equals("\u00e4"));
        show("get null", () -> client.getData("/a/e", false, null));
        show("set", () -> client.setData("/a", new byte[1_000_000], 0));
        show("get large", () -> client.getData("/a", false, null).length);
        show("set stale", () -> client.setData("/a", null, 0));
        show("list", () -> new TreeSet<>(client.getChildren("/a", false)));
        Stat stat = new Stat();
        show("list with stat", () -> client.getChildren("/a", false, stat).size() + " " + describe(stat));
        show("delete a parent", () -> delete(client, "/a"));
        show("delete", () -> delete(client, "/a/s-0000000000"));
        show("exists", () -> client.exists("/a/s-0000000000", false));
        CompletableFuture<String> synced = new CompletableFuture<>();
        client.sync("/a", (code, path, context) -> synced.complete(code + " " + path), null);
        show("sync", () -> synced.get(TIMEOUT_MS, TimeUnit.MILLISECONDS));
    }

    private static void multi(ZooKeeper client) throws Exception {
        Op create = Op.create("/m", null, OPEN_ACL_UNSAFE, PERSISTENT);
        Op delete = Op.delete("/m", -1);
        show("failed multi", () -> client.multi(List.of(create, Op.check("/a", 7), delete)));
        List<Op> operations = List.of(create, Op.check("/a", 1), Op.setData("/m", bytes("m"), 0), delete);
        show("multi", () -> client.multi(operations));
    }

    private static void watches(ZooKeeper client) throws Exception {
        client.exists("/w", true);
        client.create("/w", null, OPEN_ACL_UNSAFE, PERSISTENT);
        showEvent();
        client.getData("/w", true, null);
        client.setData("/w", bytes("w"), -1);
        showEvent();
        client.getChildren("/w", true);
        client.create("/w/c", null, OPEN_ACL_UNSAFE, PERSISTENT);
        showEvent();
        client.exists("/w/c", true);
        client.delete("/w/c", -1);
        showEvent();
    }

    private static void access(ZooKeeper client) throws Exception {
        show("no login", () -> client.create("/private", null, CREATOR_ALL_ACL, PERSISTENT));
        client.addAuthInfo("digest", bytes("user:secret"));
        show("login", () -> client.create("/private", bytes("p"), CREATOR_ALL_ACL, PERSISTENT));
        show("get ACL", () -> client.getACL("/private", new Stat()).toString().replace("\n", ""));
        show("set ACL", () -> client.setACL("/w", READ_ACL_UNSAFE, 0));
        show("set read-only", () -> client.setData("/w", null, -1));
    }

    private static void otherSession(ZooKeeper client, String address) throws Exception {
        ZooKeeper stranger = new ZooKeeper(address, TIMEOUT_MS, event -> {});
        show("stranger", () -> stranger.getData("/private", false, null));
        stranger.addAuthInfo("digest", bytes("user:wrong"));
        show("wrong password", () -> stranger.getData("/private", false, null));
        stranger.close();
        ZooKeeper other = new ZooKeeper(address + "/a", TIMEOUT_MS, event -> {});
        show("chroot", () -> other.create("/other", null, OPEN_ACL_UNSAFE, EPHEMERAL));
        show("its node", () -> client.exists("/a/other", true));
        other.close();
        showEvent();
    }

    /** The client resumes its session, and sends its login and its watches again. */
    private static void restart(ZooKeeper client, String address) throws Exception {
        client.exists("/later", true);
        client.getData("/private", true, null);
        System.out.println("@restart");
        awaitState(KeeperState.Disconnected);
        awaitState(KeeperState.SyncConnected);
        show("own ephemeral", () -> client.exists("/a/e", false).getEphemeralOwner() == client.getSessionId());
        show("create watched", () -> client.create("/later", null, OPEN_ACL_UNSAFE, PERSISTENT));
        showEvent();
        show("set watched", () -> client.setData("/private", null, -1));
        showEvent();
        new ZooKeeper(address, TIMEOUT_MS, EVENTS::add, client.getSessionId() + 1000, new byte[16]);
        awaitState(KeeperState.Expired);
    }

    private static void show(String name, Callable<Object> request) throws Exception {
        try {
            System.out.println(name + ": " + describe(request.call()));
        } catch (KeeperException error) {
            List<OpResult> results = error.getResults() == null ? List.of() : error.getResults();
            System.out.println(name + ": " + error.code() + " " + describe(results));
        }
    }

    private static String describe(Object value) {
        if (value instanceof Stat) {
            Stat stat = (Stat) value;
            return "versions " + List.of(stat.getVersion(), stat.getCversion(), stat.getAversion())
                + ", zxids " + List.of(stat.getCzxid(), stat.getMzxid(), stat.getPzxid())
                + ", " + stat.getDataLength() + " bytes, " + stat.getNumChildren() + " children";
        } else if (value instanceof List) {
            return ((List<?>) value).stream().map(Session::describe).collect(joining(", ", "[", "]"));
        } else if (value instanceof OpResult.ErrorResult) {
            return "error " + ((OpResult.ErrorResult) value).getErr();
        } else if (value instanceof OpResult.CreateResult) {
            return ((OpResult.CreateResult) value).getPath();
        } else if (value instanceof OpResult.SetDataResult) {
            return describe(((OpResult.SetDataResult) value).getStat());
        } else if (value instanceof OpResult) {
            return "type " + ((OpResult) value).getType();
        }
        return String.valueOf(value);
    }

    private static void showEvent() throws Exception {
        WatchedEvent event = nextEvent();
        System.out.println("event: " + event.getType() + " " + event.getPath());
    }

    /** A client may report a lost connection once for each attempt to connect. */
    private static void awaitState(KeeperState state) throws Exception {
        KeeperState found = nextEvent().getState();
        while (found != state && found == KeeperState.Disconnected) {
            found = nextEvent().getState();
        }
        if (found != state) {
            throw new IllegalStateException("the state is " + found + " instead of " + state);
        }
        System.out.println("state: " + state);
    }

    private static WatchedEvent nextEvent() throws Exception {
        WatchedEvent event = EVENTS.poll(TIMEOUT_MS, TimeUnit.MILLISECONDS);
        if (event == null) {
            throw new IllegalStateException("no event within " + TIMEOUT_MS + " ms");
        }
        return event;
    }

    private static String delete(ZooKeeper client, String path) throws Exception {
        client.delete(path, -1);
        return "deleted";
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }
}
