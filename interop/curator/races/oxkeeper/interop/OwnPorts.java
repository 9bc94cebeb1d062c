package oxkeeper.interop;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;

/**
 * Hands out, in turn, the free ports of the range that is reserved for this JVM.
 *
 * <p>Curator asks the system for any free port and closes it again. The system can then give the same port to
 * another server of the ensemble, or to another process, before its server has started.
 *
 * <p>The ports descend, because {@code EnsembleTracker} sorts servers by port. With ascending ones, a test's own
 * connection string would equal the tracker's, and comparing the two would check nothing.
 */
public final class OwnPorts {
    private static final int FIRST = Integer.getInteger("oxkeeper.firstPort");
    private static final int COUNT = Integer.getInteger("oxkeeper.portCount");

    private static int tried;

    private OwnPorts() {}

    public static synchronized int next() {
        for (int attempt = 0; attempt < COUNT; attempt++) {
            int port = FIRST + COUNT - 1 - tried++ % COUNT;
            if (isFree(port)) {
                return port;
            }
        }
        throw new IllegalStateException("all " + COUNT + " ports from " + FIRST + " on are in use");
    }

    private static boolean isFree(int port) {
        try {
            new ServerSocket(port, 1, InetAddress.getLoopbackAddress()).close();
            return true;
        } catch (IOException inUse) {
            return false;
        }
    }
}
