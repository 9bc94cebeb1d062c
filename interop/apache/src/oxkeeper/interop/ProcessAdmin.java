package oxkeeper.interop;

import java.io.File;
import java.io.IOException;
import net.bytebuddy.implementation.bind.annotation.FieldValue;
import org.apache.zookeeper.server.ServerCnxnFactory;
import org.apache.zookeeper.server.ZooKeeperServer;
import org.apache.zookeeper.test.ClientBase;

/** Opens our program's admin port where a test starts a {@code JettyAdminServer}. */
public final class ProcessAdmin {
    /** Java's admin server can run without a server, and ours cannot. */
    private static ServerCnxnFactory ownServer;

    private ProcessAdmin() {}

    public static void start(@FieldValue("zkServer") ZooKeeperServer server) throws IOException, InterruptedException {
        if (server != null) {
            ((ProcessFactory) server.getServerCnxnFactory()).restart();
            return;
        }
        File data = ClientBase.createTmpDir();
        ownServer = ServerCnxnFactory.createFactory(0, 0);
        ownServer.startup(new ZooKeeperServer(data, data, ZooKeeperServer.DEFAULT_TICK_TIME));
    }

    public static void shutdown() {
        if (ownServer != null) {
            ownServer.shutdown();
            ownServer = null;
        }
    }
}
