import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.ThreadLocalRandom;

/** The network of one client. Each connection goes to a random server, and can be cut. */
final class Proxy {
    /** On a busy machine, starting threads for each connection outlasts the server's handshake timeout. */
    private static final Executor COPIERS = Executors.newCachedThreadPool();

    private final ServerSocket listener = new ServerSocket(0, 10, InetAddress.getLoopbackAddress());
    private volatile Socket current;
    private volatile Socket dropping;

    Proxy(List<Integer> ports) throws IOException {
        start(() -> {
            while (true) {
                try {
                    Socket client = listener.accept();
                    int port = ports.get(ThreadLocalRandom.current().nextInt(ports.size()));
                    Socket server = new Socket(InetAddress.getLoopbackAddress(), port);
                    current = client;
                    COPIERS.execute(() -> copy(client, server));
                    COPIERS.execute(() -> copy(server, client));
                } catch (IOException e) {
                    // The client tries again.
                }
            }
        });
    }

    /** With a single address, the client would pause before each reconnect. */
    String connectString() {
        String address = "127.0.0.1:" + listener.getLocalPort();
        return address + "," + address;
    }

    /** Discards all traffic for a time, then closes the connection. */
    void cut(long dropMs) throws IOException, InterruptedException {
        Socket socket = current;
        dropping = socket;
        Thread.sleep(dropMs);
        socket.close();
    }

    private void copy(Socket from, Socket to) {
        byte[] buffer = new byte[8192];
        try (from; to) {
            to.setTcpNoDelay(true);
            for (int count; (count = from.getInputStream().read(buffer)) > 0; ) {
                if (from != dropping && to != dropping) {
                    to.getOutputStream().write(buffer, 0, count);
                }
            }
        } catch (IOException e) {
            // Both sockets are closed now.
        }
    }

    static Thread start(Runnable work) {
        Thread thread = new Thread(work);
        thread.setDaemon(true);
        thread.start();
        return thread;
    }
}
