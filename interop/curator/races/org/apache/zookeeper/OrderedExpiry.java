package org.apache.zookeeper;

/**
 * Expires a client's session only after the client has processed its last reply, as a real expiry does.
 *
 * <p>ZooKeeper's {@code injectSessionExpiration} first notifies the watchers and then stops the thread that
 * reads replies. A watch that this thread registers in between never fires. In {@code testKilledSession}
 * the lock's waiter then waits forever.
 */
public final class OrderedExpiry extends ZooKeeperTestable {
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
    }
}
