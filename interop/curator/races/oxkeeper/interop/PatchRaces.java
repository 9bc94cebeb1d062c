package oxkeeper.interop;

import static net.bytebuddy.matcher.ElementMatchers.any;
import static net.bytebuddy.matcher.ElementMatchers.isDeclaredBy;
import static net.bytebuddy.matcher.ElementMatchers.named;

import java.io.File;
import java.io.IOException;
import java.lang.reflect.Method;
import net.bytebuddy.ByteBuddy;
import net.bytebuddy.asm.Advice;
import net.bytebuddy.asm.MemberSubstitution;
import net.bytebuddy.dynamic.DynamicType;
import net.bytebuddy.implementation.MethodCall;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.test.InstanceSpec;
import org.apache.zookeeper.OrderedExpiry;
import org.apache.zookeeper.ZooKeeper;

/**
 * Writes copies of the tests that race with their own client or for ports, on any server, into the folder that
 * is the argument. Only the racing calls change; assertions and timeouts stay as they are.
 */
public final class PatchRaces {
    private PatchRaces() {}

    public static void main(String[] args) throws IOException, ReflectiveOperationException {
        File folder = new File(args[0]);
        Method getTestable = OrderedExpiry.class.getMethod("getTestable", ZooKeeper.class);
        replaceCalls("recipes.locks.TestInterProcessMutexBase", folder, getTestable);
        replaceCalls("recipes.locks.TestInterProcessMutex", folder, getTestable);
        Method setData = LoadedCache.class.getMethod("setData", CuratorFramework.class);
        replaceCalls("recipes.cache.TestCuratorCache", folder, setData);
        Method start = ConnectedStart.class.getMethod("start", CuratorFramework.class);
        replaceCalls("recipes.shared.TestSharedCount", folder, start);
        // The listening clients of testMultiClients start in this anonymous class.
        replaceCalls("recipes.shared.TestSharedCount$1", folder, start);
        Method getConfig = TrackedConfig.class.getMethod("getConfig", CuratorFramework.class);
        replaceCalls("imps.TestReconfiguration", folder, start, getConfig);
        // This anonymous class is the queue of testCustomExecutor.
        copyOf("recipes.queue.TestDistributedQueue$4")
                .visit(Advice.to(FreshQueue.class).on(named("processWithLockSafety")))
                .make()
                .saveIn(folder);
        new ByteBuddy()
                .redefine(InstanceSpec.class)
                .method(named("getRandomPort"))
                .intercept(MethodCall.invoke(OwnPorts.class.getMethod("next")))
                .make()
                .saveIn(folder);
    }

    /** Turns each {@code object.name()} in the test into a call of the static {@code name(object)}. */
    private static void replaceCalls(String test, File folder, Method... replacements)
            throws IOException, ClassNotFoundException {
        DynamicType.Builder<?> copy = copyOf(test);
        for (Method replacement : replacements) {
            copy = copy.visit(MemberSubstitution.relaxed()
                    .method(named(replacement.getName()).and(isDeclaredBy(replacement.getParameterTypes()[0])))
                    .replaceWith(replacement)
                    .on(any()));
        }
        copy.make().saveIn(folder);
    }

    private static DynamicType.Builder<?> copyOf(String test) throws ClassNotFoundException {
        return new ByteBuddy().redefine(Class.forName("org.apache.curator.framework." + test));
    }
}
