package oxkeeper.interop;

import static net.bytebuddy.matcher.ElementMatchers.any;
import static net.bytebuddy.matcher.ElementMatchers.isDeclaredBy;
import static net.bytebuddy.matcher.ElementMatchers.named;

import java.io.File;
import java.io.IOException;
import java.lang.reflect.Method;
import net.bytebuddy.ByteBuddy;
import net.bytebuddy.asm.MemberSubstitution;
import org.apache.curator.framework.CuratorFramework;
import org.apache.zookeeper.OrderedExpiry;
import org.apache.zookeeper.ZooKeeper;

/**
 * Writes copies of the tests that race with their own client, on any server, into the folder that is the
 * argument. Only the racing calls are replaced; assertions and timeouts stay as they are.
 */
public final class PatchRaces {
    private PatchRaces() {}

    public static void main(String[] args) throws IOException, ReflectiveOperationException {
        File folder = new File(args[0]);
        Method getTestable = OrderedExpiry.class.getMethod("getTestable", ZooKeeper.class);
        replaceCalls("locks.TestInterProcessMutexBase", getTestable, folder);
        Method start = ConnectedStart.class.getMethod("start", CuratorFramework.class);
        replaceCalls("shared.TestSharedCount", start, folder);
        // The listening clients of testMultiClients start in this anonymous class.
        replaceCalls("shared.TestSharedCount$1", start, folder);
    }

    /** Turns each {@code object.name()} in the test into a call of the static {@code name(object)}. */
    private static void replaceCalls(String test, Method replacement, File folder)
            throws IOException, ClassNotFoundException {
        new ByteBuddy()
                .redefine(Class.forName("org.apache.curator.framework.recipes." + test))
                .visit(MemberSubstitution.relaxed()
                        .method(named(replacement.getName()).and(isDeclaredBy(replacement.getParameterTypes()[0])))
                        .replaceWith(replacement)
                        .on(any()))
                .make()
                .saveIn(folder);
    }
}
