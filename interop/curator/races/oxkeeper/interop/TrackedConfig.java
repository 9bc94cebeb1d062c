package oxkeeper.interop;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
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
    private static final long REPLY_SECONDS = 60;

    private TrackedConfig() {}

    public static GetConfigBuilder getConfig(CuratorFramework client) throws Exception {
        // On one connection, callbacks run in order. Before the first, the tracker has sent its read;
        // before the second, it has the reply.
        awaitRoundTrip(client);
        awaitRoundTrip(client);
        return client.getConfig();
    }

    private static void awaitRoundTrip(CuratorFramework client) throws Exception {
        CompletableFuture<Void> answered = new CompletableFuture<>();
        client.checkExists().inBackground((ignored, event) -> answered.complete(null)).forPath("/");
        answered.get(REPLY_SECONDS, TimeUnit.SECONDS);
    }
}
