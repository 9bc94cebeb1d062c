package oxkeeper.interop;

import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.api.SetDataBuilder;

/**
 * Sets a node's data only after the client's {@code CuratorCache} has read the nodes that it knows of.
 *
 * <p>{@code TestCuratorCache.testUpdateWhenNotCachingData} waits until the cache has added a child, but the event
 * for the parent opens that latch too. A cache that first reads the child after the write reports no change.
 */
public final class LoadedCache {
    private LoadedCache() {}

    public static SetDataBuilder setData(CuratorFramework client) throws Exception {
        EventThread.catchUp(client);
        return client.setData();
    }
}
