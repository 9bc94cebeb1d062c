package oxkeeper.interop;

import java.io.File;
import java.io.IOException;
import java.lang.reflect.Method;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.Collections;
import java.util.Map;
import java.util.Properties;
import org.apache.zookeeper.PortAssignment;
import org.apache.zookeeper.server.NIOServerCnxnFactory;
import org.apache.zookeeper.server.ServerCnxn;
import org.apache.zookeeper.server.SyncRequestProcessor;
import org.apache.zookeeper.server.ZooKeeperServer;
import org.apache.zookeeper.server.quorum.QuorumPeerConfig;

/**
 * Lets a test of Apache ZooKeeper talk to another server.
 *
 * <p>Such a test makes a server in its own process and gives it to a connection factory. This one, which
 * {@link PatchPeer} puts in the place of all others, leaves that server alone and starts the program
 * in {@code OXKEEPER_BIN} on its port and folder instead, with the same settings. It extends the
 * default factory only because tests cast to that.
 */
public final class ProcessFactory extends NIOServerCnxnFactory {
    private static volatile ProcessFactory lastStarted;

    private InetSocketAddress address;
    private int backlog;
    private int maxPerHost;
    private volatile ServerProcess process;

    /** For the tests' static helpers, which assume that there is one server. */
    static int lastStartedPort() {
        return lastStarted.getLocalPort();
    }

    @Override
    public void configure(InetSocketAddress addr, int maxcc, int backlog, boolean secure) {
        // Tests ask for the port before the program could tell it.
        boolean isAnyPort = addr.getPort() == 0;
        this.address = isAnyPort ? new InetSocketAddress(addr.getAddress(), PortAssignment.unique()) : addr;
        this.maxPerHost = maxcc;
        this.backlog = backlog;
        this.secure = secure;
    }

    @Override
    public void startup(ZooKeeperServer server, boolean startServer) throws IOException {
        setZooKeeperServer(server);
        if (startServer) {
            restart();
        } else {
            // This is the TLS port of a server whose plain port is open already.
            ((ProcessFactory) server.getServerCnxnFactory()).restart();
        }
    }

    /** Tests add ports to a running server, but the program reads its settings only when it starts. */
    synchronized void restart() throws IOException {
        if (process != null) {
            process.stop();
        }
        lastStarted = this;
        process = new ServerProcess(settings(zkServer));
        InetSocketAddress port = new InetSocketAddress(host(), address.getPort());
        if (secure) {
            process.waitForPort(port);
        } else {
            process.waitForAnswer(port);
        }
    }

    private Properties settings(ZooKeeperServer server) {
        File data = server.getTxnLogFactory().getSnapDir().getParentFile();
        File log = server.getTxnLogFactory().getDataLogDir().getParentFile();
        Properties settings = ServerProcess.settings();
        settings.setProperty("dataDir", data.toString());
        settings.setProperty("dataLogDir", log.toString());
        addPort(settings, "clientPort", (ProcessFactory) server.getServerCnxnFactory());
        addPort(settings, "secureClientPort", (ProcessFactory) server.getSecureServerCnxnFactory());
        settings.setProperty("tickTime", Integer.toString(server.getTickTime()));
        settings.setProperty("minSessionTimeout", Integer.toString(server.getMinSessionTimeout()));
        settings.setProperty("maxSessionTimeout", Integer.toString(server.getMaxSessionTimeout()));
        settings.setProperty("maxClientCnxns", Integer.toString(maxPerHost));
        settings.setProperty("snapCount", Integer.toString(SyncRequestProcessor.getSnapCount()));
        settings.setProperty("reconfigEnabled", Boolean.toString(QuorumPeerConfig.isReconfigEnabled()));
        settings.putIfAbsent("admin.enableServer", "false");
        return settings;
    }

    private static void addPort(Properties settings, String name, ProcessFactory factory) {
        if (factory != null) {
            settings.setProperty(name, Integer.toString(factory.getLocalPort()));
            settings.setProperty(name + "Address", factory.host());
        }
    }

    /** A test server is nobody else's business: "all addresses" becomes the machine's own one. */
    private String host() {
        InetAddress asked = address.getAddress();
        // Java writes the interface behind an address of IPv6.
        return asked.isAnyLocalAddress() ? "127.0.0.1" : asked.getHostAddress().replaceAll("%.*", "");
    }

    @Override
    public synchronized void shutdown() {
        if (process != null) {
            process.stop();
            process = null;
            markServerStopped();
        }
    }

    /** {@code ZooKeeperServerMain} waits for this state. A server that never ran does not enter it by itself. */
    private void markServerStopped() {
        try {
            Class<?> state = Class.forName(ZooKeeperServer.class.getName() + "$State");
            Method setState = ZooKeeperServer.class.getDeclaredMethod("setState", state);
            setState.setAccessible(true);
            setState.invoke(zkServer, state.getField("SHUTDOWN").get(null));
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("not the ZooKeeperServer of ZooKeeper 3.9", e);
        }
    }

    @Override
    public int getLocalPort() {
        return address.getPort();
    }

    @Override
    public InetSocketAddress getLocalAddress() {
        return address;
    }

    @Override
    public int getSocketListenBacklog() {
        return backlog;
    }

    @Override
    public int getMaxClientCnxnsPerHost() {
        return maxPerHost;
    }

    @Override
    public void setMaxClientCnxnsPerHost(int max) {
        maxPerHost = max;
    }

    @Override
    public void join() throws InterruptedException {
        ServerProcess running = process;
        if (running != null) {
            running.join();
        }
    }

    /** Connections are in the other process: a test that looks at them finds none. */
    @Override
    public Iterable<ServerCnxn> getConnections() {
        return Collections.emptyList();
    }

    @Override
    public Iterable<Map<String, Object>> getAllConnectionInfo(boolean brief) {
        return Collections.emptyList();
    }

    @Override
    public void start() {}

    @Override
    public void reconfigure(InetSocketAddress addr) {
        throw new UnsupportedOperationException("the port of another process");
    }

    @Override
    public void closeAll(ServerCnxn.DisconnectReason reason) {}

    @Override
    public void resetAllConnectionStats() {}
}
