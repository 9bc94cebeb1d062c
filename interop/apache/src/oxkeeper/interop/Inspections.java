package oxkeeper.interop;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.Field;
import java.util.Map;
import java.util.stream.Collectors;
import net.bytebuddy.implementation.bind.annotation.FieldValue;
import org.apache.zookeeper.ClientCnxn;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.Watcher.WatcherType;
import org.apache.zookeeper.ZooDefs.OpCode;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.proto.CheckWatchesRequest;
import org.apache.zookeeper.proto.RequestHeader;
import org.apache.zookeeper.server.ServerMetrics;
import org.apache.zookeeper.server.ZooKeeperServer;
import org.apache.zookeeper.server.embedded.ZookeeperServeInfo.ServerInfo;
import org.apache.zookeeper.server.quorum.QuorumPeer;

/**
 * Asks our program over the network for what tests read from the Java server's memory. Each method has the
 * name of the one that it replaces; {@link PatchInspections} says where.
 */
public final class Inspections {
    private Inspections() {}

    public static Map<String, Object> currentServerMetrics() throws IOException {
        return ServerStatus.mntr(ProcessFactory.lastStartedPort()).entrySet().stream()
                .collect(Collectors.toMap(
                        metric -> metric.getKey().replaceFirst("^zk_", ""), metric -> typed(metric.getValue())));
    }

    public static void resetAll(ServerMetrics ignored) throws IOException {
        ServerStatus.resetStatistics(ProcessFactory.lastStartedPort());
    }

    private static Object typed(String value) {
        if (value.matches("-?\\d+")) {
            return Long.valueOf(value);
        }
        return value.matches("-?\\d+\\.\\d+") ? Double.valueOf(value) : value;
    }

    /** The client's API sends checkWatches only while it removes a watcher, so this sends the bare request. */
    public static boolean isServerSessionWatcher(
            long sessionId, String path, WatcherType type,
            @FieldValue("zk1") ZooKeeper first, @FieldValue("zk2") ZooKeeper second) throws Exception {
        Field field = ZooKeeper.class.getDeclaredField("cnxn");
        field.setAccessible(true);
        ClientCnxn connection = (ClientCnxn) field.get(first.getSessionId() == sessionId ? first : second);
        RequestHeader header = new RequestHeader(0, OpCode.checkWatches);
        CheckWatchesRequest request = new CheckWatchesRequest(path, type.getIntValue());
        Code code = Code.get(connection.submitRequest(header, request, null, null).getErr());
        if (code != Code.OK && code != Code.NOWATCHER) {
            throw KeeperException.create(code, path);
        }
        return code == Code.OK;
    }

    public static long getLastLoggedZxid(QuorumPeer peer) throws IOException {
        return Long.decode(ServerStatus.srvr(peer.getClientPort()).get("Zxid"));
    }

    /** The result knows only the number of outstanding requests. */
    public static ZooKeeperServer getActiveServer(QuorumPeer peer) {
        return new ZooKeeperServer() {
            @Override
            public int getInProcess() {
                try {
                    return Integer.parseInt(ServerStatus.srvr(peer.getClientPort()).get("Outstanding"));
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
            }
        };
    }

    /** The result describes only a standalone server, which Apache's helper counts as a leader. */
    public static ServerInfo getStatus(String beanName) {
        return new ServerInfo() {
            @Override
            public boolean isStandaloneMode() {
                return ServerStatus.mode(ProcessFactory.lastStartedPort()).equals("standalone");
            }

            @Override
            public boolean isLeader() {
                return isStandaloneMode();
            }
        };
    }
}
