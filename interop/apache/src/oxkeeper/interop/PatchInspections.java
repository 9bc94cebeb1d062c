package oxkeeper.interop;

import static net.bytebuddy.matcher.ElementMatchers.any;
import static net.bytebuddy.matcher.ElementMatchers.named;

import java.io.File;
import java.io.IOException;
import net.bytebuddy.ByteBuddy;
import net.bytebuddy.asm.AsmVisitorWrapper;
import net.bytebuddy.asm.MemberSubstitution;
import net.bytebuddy.implementation.MethodDelegation;
import org.apache.zookeeper.RemoveWatchesTest;
import org.apache.zookeeper.metrics.MetricsUtils;
import org.apache.zookeeper.server.ClientSSLReloadTest;
import org.apache.zookeeper.server.ServerMetrics;
import org.apache.zookeeper.server.admin.SnapshotAndRestoreCommandTest;
import org.apache.zookeeper.server.quorum.EagerACLFilterTest;
import org.apache.zookeeper.server.quorum.QuorumPeer;

/** Writes copies of tests and helpers that use {@link Inspections}. Their assertions stay as they are. */
final class PatchInspections {
    private PatchInspections() {}

    static void saveIn(File folder) throws IOException, NoSuchMethodException {
        replaceMethod(MetricsUtils.class, "currentServerMetrics", folder);
        replaceMethod(RemoveWatchesTest.class, "isServerSessionWatcher", folder);
        new ByteBuddy()
                .redefine(EagerACLFilterTest.class)
                .visit(replaceCalls("getLastLoggedZxid", QuorumPeer.class))
                .visit(replaceCalls("getActiveServer", QuorumPeer.class))
                .make()
                .saveIn(folder);
        new ByteBuddy()
                .redefine(SnapshotAndRestoreCommandTest.class)
                .visit(replaceCalls("resetAll", ServerMetrics.class))
                .make()
                .saveIn(folder);
        new ByteBuddy()
                .redefine(ClientSSLReloadTest.class)
                .visit(replaceCalls("getStatus", String.class))
                .make()
                .saveIn(folder);
    }

    private static void replaceMethod(Class<?> type, String name, File folder) throws IOException {
        new ByteBuddy()
                .redefine(type)
                .method(named(name))
                .intercept(MethodDelegation.withDefaultConfiguration().filter(named(name)).to(Inspections.class))
                .make()
                .saveIn(folder);
    }

    private static AsmVisitorWrapper replaceCalls(String name, Class<?> parameter) throws NoSuchMethodException {
        return MemberSubstitution.relaxed()
                .method(named(name))
                .replaceWith(Inspections.class.getMethod(name, parameter))
                .on(any());
    }
}
