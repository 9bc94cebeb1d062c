import static org.junit.jupiter.api.Assertions.assertArrayEquals;

import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryOneTime;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class OrderTest {
    Process server;
    String address;

    @BeforeEach
    void start() throws Exception {
        server = new ProcessBuilder("oxkeeper", "server", "--temp").start();
        String ready = server.inputReader().readLine();
        if (ready == null) throw new IllegalStateException(server.errorReader().readLine());
        address = ready.replaceFirst(".*\"servers\":\"([^\"]+)\".*", "$1");
    }

    @AfterEach
    void stop() throws Exception {
        server.getOutputStream().close();
        server.waitFor();
    }

    @Test
    void anOrderIsStored() throws Exception {
        try (var client = CuratorFrameworkFactory.newClient(address, new RetryOneTime(100))) {
            client.start();
            client.create().forPath("/order", "paid".getBytes());
            assertArrayEquals("paid".getBytes(), client.getData().forPath("/order"));
        }
    }
}
