import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.Arrays;
import org.apache.curator.test.TestingCluster;
import org.apache.curator.test.TestingServer;

/** Times a test's server from its start to the first answered write. Arguments: a kind, and the program. */
public class StartBenchmark {
    private static final int RUNS = 21;

    public static void main(String[] args) throws Exception {
        double[] ms = new double[RUNS];
        for (int run = 0; run < RUNS; run++) {
            long began = System.nanoTime();
            AutoCloseable servers = startAndWrite(args[0], args[1]);
            ms[run] = (System.nanoTime() - began) / 1e6;
            servers.close();
        }
        Arrays.sort(ms, 1, RUNS);
        System.out.printf("%-14s first %6.0f ms, later %6.0f ms%n", args[0], ms[0], ms[RUNS / 2]);
        System.exit(0);
    }

    private static AutoCloseable startAndWrite(String kind, String program) throws Exception {
        if (kind.equals("TestingServer")) {
            TestingServer server = new TestingServer();
            write(server.getConnectString());
            return server;
        }
        if (kind.equals("TestingCluster")) {
            TestingCluster cluster = new TestingCluster(3);
            cluster.start();
            write(cluster.getConnectString());
            return cluster;
        }
        Process process = new ProcessBuilder(program, kind, "--temp").start();
        write(process.inputReader().readLine().split("\"servers\":\"")[1].split("\"")[0]);
        return () -> {
            process.getOutputStream().close();
            process.waitFor();
        };
    }

    /** Without a client library, whose own start and delays between attempts would be measured too. */
    private static void write(String servers) throws InterruptedException {
        String[] address = servers.split(",")[0].split(":");
        while (true) {
            try (Socket socket = new Socket(address[0], Integer.parseInt(address[1]))) {
                socket.setTcpNoDelay(true);
                exchange(socket, 0, 0L, 10_000, 0L, "0123456789abcdef");
                if (exchange(socket, 1, 1, "/a", "", 1, 31, "world", "anyone", 0).readInt() != 0) {
                    throw new IllegalStateException("the write was refused");
                }
                return;
            } catch (IOException notServing) {
                Thread.sleep(1);
            }
        }
    }

    /** Sends the fields as one frame. The result is the reply from its thirteenth byte on. */
    private static DataInputStream exchange(Socket socket, Object... fields) throws IOException {
        ByteArrayOutputStream body = new ByteArrayOutputStream();
        DataOutputStream out = new DataOutputStream(body);
        out.writeInt(0);
        for (Object field : fields) {
            if (field instanceof Integer number) {
                out.writeInt(number);
            } else if (field instanceof Long number) {
                out.writeLong(number);
            } else {
                out.writeInt(field.toString().length());
                out.writeBytes(field.toString());
            }
        }
        socket.getOutputStream().write(ByteBuffer.wrap(body.toByteArray()).putInt(0, body.size() - 4).array());
        DataInputStream in = new DataInputStream(socket.getInputStream());
        byte[] reply = in.readNBytes(in.readInt());
        return new DataInputStream(new ByteArrayInputStream(reply, 12, reply.length - 12));
    }
}
