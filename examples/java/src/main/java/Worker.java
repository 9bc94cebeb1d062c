import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.nodes.PersistentNode;
import org.apache.curator.retry.ExponentialBackoffRetry;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.client.ZKClientConfig;

public class Worker {
    public static void main(String[] args) throws Exception {
        var config = new ZKClientConfig();
        String tlsDir = System.getenv("OXKEEPER_TLS_DIR");
        if (tlsDir != null) {
            config.setProperty("zookeeper.clientCnxnSocket", "org.apache.zookeeper.ClientCnxnSocketNetty");
            config.setProperty("zookeeper.client.secure", "true");
            config.setProperty("zookeeper.ssl.keyStore.location", tlsDir + "/client.pem");
            config.setProperty("zookeeper.ssl.trustStore.location", tlsDir + "/ca.crt");
            config.setProperty("zookeeper.ssl.trustStore.type", "PEM");
        }
        CuratorFramework client = CuratorFrameworkFactory.builder()
                .connectString(System.getenv("OXKEEPER_SERVERS"))
                .sessionTimeoutMs(10_000)
                .connectionTimeoutMs(5_000)
                .authorization("digest", ("app:" + System.getenv("APP_PASSWORD")).getBytes("UTF-8"))
                .zkClientConfig(config)
                .retryPolicy(new ExponentialBackoffRetry(100, 5))
                .build();
        client.getConnectionStateListenable().addListener((unused, state) -> System.out.println(switch (state) {
            case SUSPENDED, READ_ONLY -> "disconnected: pause the work";
            case LOST -> "expired: the node is gone";
            case CONNECTED, RECONNECTED -> "connected: do the work";
        }));
        client.start();

        // It creates the node again in each new session.
        new PersistentNode(client, CreateMode.EPHEMERAL, true, "/workers/w", new byte[0]).start();
        Thread.currentThread().join();
    }
}
