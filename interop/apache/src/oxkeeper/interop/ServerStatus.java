package oxkeeper.interop;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.stream.Collectors;

/** What the server on a port of 127.0.0.1 reports through four-letter words. */
final class ServerStatus {
    private static final int ANSWER_MS = 5000;

    private ServerStatus() {}

    /** The mode is empty unless the server serves. */
    static String mode(int port) {
        try {
            return srvr(port).getOrDefault("Mode", "");
        } catch (IOException notServing) {
            return "";
        }
    }

    static Map<String, String> srvr(int port) throws IOException {
        return ask(port, "srvr", ": ");
    }

    static Map<String, String> mntr(int port) throws IOException {
        return ask(port, "mntr", "\t");
    }

    static void resetStatistics(int port) throws IOException {
        ask(port, "srst", ": ");
    }

    private static Map<String, String> ask(int port, String word, String separator) throws IOException {
        try (Socket socket = new Socket()) {
            socket.connect(new InetSocketAddress("127.0.0.1", port), ANSWER_MS);
            socket.setSoTimeout(ANSWER_MS);
            socket.getOutputStream().write(word.getBytes(StandardCharsets.UTF_8));
            return new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8).lines()
                    .filter(line -> line.contains(separator))
                    .map(line -> line.split(separator, 2))
                    .collect(Collectors.toMap(pair -> pair[0], pair -> pair[1]));
        }
    }
}
