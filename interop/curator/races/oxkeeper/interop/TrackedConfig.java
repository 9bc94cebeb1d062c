package oxkeeper.interop;

import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.api.GetConfigBuilder;

/**
 * Reads the configuration only after the client's {@code EnsembleTracker} has handled the events received so far.
 *
 * <p>{@code TestReconfiguration} compares its own read with the tracker's, which runs on the event thread. The
 * latch that should order them is already open: the first configuration opens it, because it lists the servers
 * in another order than the connection string (see {@link OwnPorts}).
 */
public final class TrackedConfig {
    private TrackedConfig() {}

    public static GetConfigBuilder getConfig(CuratorFramework client) throws Exception {
        EventThread.catchUp(client);
        return client.getConfig();
    }
}
