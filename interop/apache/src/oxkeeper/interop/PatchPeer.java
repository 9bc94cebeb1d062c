package oxkeeper.interop;

import static net.bytebuddy.matcher.ElementMatchers.named;
import static net.bytebuddy.matcher.ElementMatchers.takesArgument;
import static net.bytebuddy.matcher.ElementMatchers.takesNoArguments;

import java.io.File;
import java.io.IOException;
import net.bytebuddy.ByteBuddy;
import net.bytebuddy.asm.Advice;
import net.bytebuddy.implementation.MethodDelegation;
import net.bytebuddy.implementation.StubMethod;
import org.apache.zookeeper.server.ServerCnxnFactory;
import org.apache.zookeeper.server.admin.AdminServerFactory;
import org.apache.zookeeper.server.admin.DummyAdminServer;
import org.apache.zookeeper.server.admin.JettyAdminServer;
import org.apache.zookeeper.server.quorum.QuorumPeer;
import org.apache.zookeeper.test.ClientBase;
import org.apache.zookeeper.test.QuorumUtil;

/**
 * Writes a {@code QuorumPeer} whose duties {@link ProcessPeer} does into the folder that is the argument.
 * Tests make members of an ensemble with {@code new}, so there is no setting that would name another.
 * Beside it go a {@code QuorumUtil} that looks who leads whenever a test asks for a member, and a
 * {@code ClientBase} that waits for the watcher of a new client, an admin server whose duties
 * {@link ProcessAdmin} does, and the classes of {@link PatchInspections}.
 */
public final class PatchPeer {
    private PatchPeer() {}

    public static void main(String[] args) throws IOException, NoSuchMethodException {
        new ByteBuddy()
                .redefine(QuorumPeer.class)
                .method(named("loadDataBase").or(named("run")).or(named("shutdown")).or(named("getPeerState")))
                .intercept(MethodDelegation.to(ProcessPeer.class))
                .method(named("startServerCnxnFactory").or(named("startLeaderElection")))
                .intercept(StubMethod.INSTANCE)
                .visit(Advice.to(ListedPort.class).on(named("getClientPort")))
                .make()
                .saveIn(new File(args[0]));
        // Tests that want TLS name a factory of their own.
        new ByteBuddy()
                .redefine(ServerCnxnFactory.class)
                .method(named("createFactory").and(takesNoArguments()))
                .intercept(MethodDelegation.toConstructor(ProcessFactory.class))
                .make()
                .saveIn(new File(args[0]));
        new ByteBuddy()
                .redefine(QuorumUtil.class)
                .visit(Advice.to(LookAtMember.class).on(named("getPeer")))
                .make()
                .saveIn(new File(args[0]));
        new ByteBuddy()
                .redefine(ClientBase.class)
                .visit(Advice.to(AwaitWatcher.class)
                        .on(named("createClient").and(takesArgument(0, ClientBase.CountdownWatcher.class))))
                .make()
                .saveIn(new File(args[0]));
        // Jetty would take the program's admin port, and answer in its place.
        new ByteBuddy()
                .redefine(AdminServerFactory.class)
                .method(named("createAdminServer"))
                .intercept(MethodDelegation.toConstructor(DummyAdminServer.class))
                .make()
                .saveIn(new File(args[0]));
        new ByteBuddy()
                .redefine(JettyAdminServer.class)
                .method(named("start").or(named("shutdown")))
                .intercept(MethodDelegation.to(ProcessAdmin.class))
                .make()
                .saveIn(new File(args[0]));
        PatchInspections.saveIn(new File(args[0]));
    }

    /**
     * A test's watcher may still be recording the connection event when the test goes on. In Apache's
     * build, the search for the session's management bean leaves it time; here there is no such search.
     */
    public static final class AwaitWatcher {
        private AwaitWatcher() {}

        @Advice.OnMethodExit
        public static void leave(@Advice.Argument(0) ClientBase.CountdownWatcher watcher) {
            // It takes the lock that the watcher holds while it processes an event.
            watcher.isConnected();
        }
    }

    /** A client may have moved the port for clients. */
    public static final class ListedPort {
        private ListedPort() {}

        @Advice.OnMethodExit
        public static void leave(@Advice.This QuorumPeer peer, @Advice.Return(readOnly = false) int port) {
            if (peer.getClientAddress() != null) {
                port = peer.getClientAddress().getPort();
            }
        }
    }

    /** Tests look for the leader as soon as all members answer: what they find must be of this moment. */
    public static final class LookAtMember {
        private LookAtMember() {}

        @Advice.OnMethodExit
        public static void leave(@Advice.Return QuorumUtil.PeerStruct member) {
            if (member != null && member.peer != null) {
                ProcessPeer.look(member.peer);
            }
        }
    }
}
