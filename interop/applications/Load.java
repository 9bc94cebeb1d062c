import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Writes numbered records and changes metadata until its input ends, and then checks both. It answers each input
 * line with the two counts. Any error that the application's client does not retry ends it with code 1.
 */
abstract class Load {
    private final AtomicInteger records = new AtomicInteger();
    private final AtomicInteger changes = new AtomicInteger();
    private volatile boolean stopping;

    static final int BATCH = 100;

    /** Returns when BATCH records from this number on are acknowledged. */
    abstract void write(int first) throws Exception;

    /** Makes a change that the application coordinates through ZooKeeper. */
    abstract void change(int number) throws Exception;

    abstract void check(int records, int changes) throws Exception;

    static void expect(boolean condition, String failure) {
        if (!condition) {
            throw new AssertionError(failure);
        }
    }

    final void run() throws Exception {
        List<Thread> threads = List.of(
                repeat(50, () -> {
                    write(records.get());
                    records.addAndGet(BATCH);
                }),
                repeat(1000, () -> {
                    change(changes.get());
                    changes.incrementAndGet();
                }));
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        while (input.readLine() != null) {
            System.out.println(records + " " + changes);
        }
        stopping = true;
        for (Thread thread : threads) {
            thread.join();
        }
        orExit(() -> check(records.get(), changes.get()));
        System.out.println(records + " " + changes);
        System.exit(0);
    }

    private interface Step {
        void run() throws Exception;
    }

    private Thread repeat(int pauseMs, Step step) {
        Thread thread = new Thread(() -> orExit(() -> {
            while (!stopping) {
                step.run();
                Thread.sleep(pauseMs);
            }
        }));
        thread.start();
        return thread;
    }

    private static void orExit(Step step) {
        try {
            step.run();
        } catch (Exception | AssertionError failure) {
            failure.printStackTrace();
            System.exit(1);
        }
    }
}
