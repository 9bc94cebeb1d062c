package org.apache.zookeeper;

/**
 * Expires a client's session only after the client has processed its last reply, as a real expiry does.
 *
 * <p>ZooKeeper's {@code injectSessionExpiration} first notifies the watchers and then stops the thread that
 * reads replies. A watch that this thread registers in between never fires. In {@code testKilledSession}
 * the lock's waiter then waits forever.
 *
 * <p>It also returns before the watchers have run. {@code testPersistentLock} then spends both attempts of its
 * next request on the expired session, because Curator opens a new one in its watcher.
 */
public final class OrderedExpiry extends ZooKeeperTestable {
    private static final long DELIVERY_MS = 60_000;

    private final ClientCnxn connection;

    private OrderedExpiry(ClientCnxn connection) {
        super(connection);
        this.connection = connection;
    }

    public static Testable getTestable(ZooKeeper client) {
        return new OrderedExpiry(client.cnxn);
    }

    @Override
    public void injectSessionExpiration() {
        // The thread that reads replies sees this state, stops, and then sends Expired to all watchers.
        connection.state = ZooKeeper.States.CLOSED;
        connection.sendThread.getClientCnxnSocket().onClosing();
        try {
            // This thread ends after it has delivered Expired.
            connection.eventThread.join(DELIVERY_MS);
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}
