import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.Op;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;

/**
 * Makes changes whose sequence can be checked without knowing which requests survived a crash: the
 * versions of a node are consecutive, and each ephemeral is deleted once. At the end it prints the
 * version of each node and creates /feed/end. Arguments: servers, changes.
 */
public final class FeedWriter {
    private static final int NODES = 50;
    private static final int IN_FLIGHT = 16;

    public static void main(String[] args) throws Exception {
        ZooKeeper client = new ZooKeeper(args[0], 60_000, event -> {});
        create(client, "/feed", CreateMode.PERSISTENT);
        for (int node = 0; node < NODES; node++) {
            create(client, "/feed/n" + node, CreateMode.PERSISTENT);
        }
        Random random = new Random();
        Semaphore window = new Semaphore(IN_FLIGHT);
        AtomicLong acknowledged = new AtomicLong();
        for (int round = 0; acknowledged.get() < Long.parseLong(args[1]); round++) {
            List<Op> ops = new ArrayList<>();
            for (int part = random.nextInt(20); part >= 0; part--) {
                ops.add(Op.setData("/feed/n" + random.nextInt(NODES), new byte[8], -1));
            }
            if (round % 10 == 0) {
                ops.add(Op.check("/absent", -1));
            }
            window.acquire();
            client.multi(ops, (code, path, context, results) -> {
                acknowledged.addAndGet(code == 0 ? ops.size() : 0);
                window.release();
            }, null);
            if (round % 1000 == 0) {
                ZooKeeper owner = new ZooKeeper(args[0], 10_000, event -> {});
                for (int i = 0; i < 20; i++) {
                    create(owner, "/feed/e" + round + "-" + i, CreateMode.EPHEMERAL);
                }
                owner.close();
            }
        }
        window.acquire(IN_FLIGHT);
        // A session whose close was lost has to expire.
        while (retry(() -> client.getChildren("/feed", false)).size() > NODES) {
            Thread.sleep(100);
        }
        create(client, "/feed/end", CreateMode.PERSISTENT);
        for (int node = 0; node < NODES; node++) {
            String path = "/feed/n" + node;
            System.out.println(path + " " + retry(() -> client.exists(path, false)).getVersion());
        }
        Runtime.getRuntime().halt(0);
    }

    private static void create(ZooKeeper client, String path, CreateMode mode) throws Exception {
        try {
            retry(() -> client.create(path, null, ZooDefs.Ids.OPEN_ACL_UNSAFE, mode));
        } catch (KeeperException.NodeExistsException | KeeperException.SessionExpiredException e) {
            // The first attempt was committed, or the ephemeral is not needed any more.
        }
    }

    private static <T> T retry(Callable<T> request) throws Exception {
        while (true) {
            try {
                return request.call();
            } catch (KeeperException.ConnectionLossException e) {
                Thread.sleep(50);
            }
        }
    }
}
