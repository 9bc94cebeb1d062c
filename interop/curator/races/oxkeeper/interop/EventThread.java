package oxkeeper.interop;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.CuratorFramework;

/** Waits for the thread on which a client runs its watchers and callbacks. */
public final class EventThread {
    private static final long REPLY_SECONDS = 60;

    private EventThread() {}

    /** Returns when the events received so far are handled, and also the replies to the reads that they caused. */
    public static void catchUp(CuratorFramework client) throws Exception {
        // On one connection, callbacks run in order. Before the first, the watchers have sent their reads;
        // before the second, they have the replies.
        awaitRoundTrip(client);
        awaitRoundTrip(client);
    }

    private static void awaitRoundTrip(CuratorFramework client) throws Exception {
        CompletableFuture<Void> answered = new CompletableFuture<>();
        client.checkExists().inBackground((ignored, event) -> answered.complete(null)).forPath("/");
        answered.get(REPLY_SECONDS, TimeUnit.SECONDS);
    }
}
