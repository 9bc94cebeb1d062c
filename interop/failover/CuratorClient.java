import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.api.CuratorEvent;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.leader.LeaderLatchListener;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.WatchedEvent;
import org.apache.zookeeper.Watcher;

/** Curator sessions that each hold a LeaderLatch. xtask/src/failover/clients.rs describes the commands. */
public final class CuratorClient implements Watcher, LeaderLatchListener {
    private final String path;
    private final CuratorFramework client;

    public static void main(String[] args) throws Exception {
        Map<String, CuratorClient> sessions = new HashMap<>();
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = input.readLine()) != null; ) {
            String[] words = line.split(" ");
            switch (words[0]) {
                case "open" -> sessions.put(words[1], new CuratorClient(words[1], words[2], Integer.parseInt(words[3])));
                case "cycle" -> sessions.get(words[1]).cycle(Integer.parseInt(words[2]));
                default -> sessions.remove(words[1]).client.close();
            }
        }
        Runtime.getRuntime().halt(0);
    }

    private CuratorClient(String path, String server, int timeoutMs) throws Exception {
        this.path = path;
        // A retry would hide an error, and the ensemble tracker would add the other servers.
        client = CuratorFrameworkFactory.builder()
                .retryPolicy(new RetryNTimes(0, 0))
                .ensembleTracker(false)
                .connectString(server)
                .sessionTimeoutMs(timeoutMs)
                .build();
        client.getConnectionStateListenable().addListener((source, state) -> {
            if (!state.isConnected()) {
                report("state " + state);
            }
        });
        client.getUnhandledErrorListenable().addListener((message, error) -> report("error " + error));
        client.start();
        client.blockUntilConnected();
        LeaderLatch latch = new LeaderLatch(client, path + "-latch");
        latch.addListener(this);
        latch.start();
    }

    private void cycle(int version) throws Exception {
        client.getData().usingWatcher(this).inBackground(this::completed).forPath(path);
        client.setData().withVersion(version).inBackground(this::completed).forPath(path);
        client.create().withMode(CreateMode.EPHEMERAL_SEQUENTIAL).inBackground(this::completed).forPath(path + "/n-");
    }

    private void completed(CuratorFramework source, CuratorEvent event) {
        if (event.getResultCode() != 0) {
            report("error " + KeeperException.Code.get(event.getResultCode()));
            return;
        }
        report(switch (event.getType()) {
            case GET_DATA -> "read " + event.getStat().getVersion();
            case SET_DATA -> "set " + event.getStat().getVersion();
            default -> "created " + event.getName();
        });
    }

    @Override
    public void process(WatchedEvent event) {
        if (event.getType() != Event.EventType.None) {
            report(event.getType() == Event.EventType.NodeDataChanged ? "changed" : "error " + event);
        }
    }

    @Override
    public void isLeader() {
        report("opened");
    }

    @Override
    public void notLeader() {
        report("deposed");
    }

    private void report(String what) {
        System.out.println(path + " " + what);
    }
}
