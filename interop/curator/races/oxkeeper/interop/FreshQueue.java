package oxkeeper.interop;

import net.bytebuddy.asm.Advice;
import org.apache.curator.framework.CuratorFramework;

/**
 * Ends the work on a queue item only after the queue's cached list of items reflects its deletion.
 *
 * <p>{@code TestDistributedQueue.testCustomExecutor} asserts that no item is offered twice. The queue offers
 * whatever its list holds when a batch ends, and the event thread may not have refreshed that list by then.
 */
final class FreshQueue {
    private FreshQueue() {}

    @Advice.OnMethodExit
    static void afterItem(@Advice.FieldValue("val$client") CuratorFramework client) throws Exception {
        EventThread.catchUp(client);
    }
}
