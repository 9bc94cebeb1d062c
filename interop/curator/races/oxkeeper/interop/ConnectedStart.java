package oxkeeper.interop;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.CuratorFramework;

/**
 * Starts a client and waits until it has delivered CONNECTED to its listeners.
 *
 * <p>{@code TestSharedCount} assumes that one request takes long enough for that, but another thread delivers
 * the event. A {@code SharedCount} that receives it reports its current value as a change.
 */
public final class ConnectedStart {
    private static final long CONNECT_SECONDS = 60;

    private ConnectedStart() {}

    public static void start(CuratorFramework client) throws Exception {
        CompletableFuture<Thread> notified = new CompletableFuture<>();
        client.getConnectionStateListenable().addListener((ignored, state) -> notified.complete(Thread.currentThread()));
        client.start();
        Thread notifier = notified.get(CONNECT_SECONDS, TimeUnit.SECONDS);
        // Until that thread waits for the next event, it may still reach a new listener with this one.
        while (notifier.getState() != Thread.State.TIMED_WAITING) {
            Thread.sleep(1);
        }
    }
}
