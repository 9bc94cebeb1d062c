package oxkeeper.interop;

import java.io.File;
import java.io.IOException;
import java.io.OutputStream;
import java.io.Reader;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.Paths;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Properties;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.security.auth.login.AppConfigurationEntry;
import javax.security.auth.login.Configuration;
import org.apache.zookeeper.server.quorum.QuorumPeerConfig;
import org.apache.zookeeper.server.quorum.flexible.QuorumVerifier;

/** The program in {@code OXKEEPER_BIN}, with the settings that a test made for a server in its own process. */
public final class ServerProcess {
    private static final long START_SECONDS = 20;
    private static final long STOP_SECONDS = 10;
    private static final int ANSWER_MS = 1000;
    private static final String PREFIX = "zookeeper.";
    private static final String LOGINS = "java.security.auth.login.config";
    /** What the tests need themselves, and what a server of an earlier test left behind. */
    private static final Pattern NOT_A_SETTING =
            Pattern.compile("zookeeper\\.(junit\\.threadid|(server|group|weight)\\..*)");
    /**
     * The login class of AuthTest, which refuses everybody. Oxkeeper does not start with a Java class; it
     * refuses the same logins because it does not know their scheme.
     */
    private static final String REFUSING_PROVIDER = "org.apache.zookeeper.test.InvalidAuthProvider";

    private final Path config;
    private final Process process;
    private final Thread stopAtExit;

    ServerProcess(Properties settings) throws IOException {
        this(write(settings), "");
    }

    /** With the settings that a test gathered for a server, and what it set beside that. */
    public static ServerProcess ofSettings(Properties settings) throws IOException {
        return ofFile(write(settings));
    }

    /** As above, with a file that a test wrote. */
    static ServerProcess ofFile(Path config) throws IOException {
        keepToLoopback(config);
        // For all servers of a process; a file need not say it.
        if (QuorumPeerConfig.isReconfigEnabled()) {
            Files.write(config, List.of("reconfigEnabled=true"), StandardOpenOption.APPEND);
        }
        if (!QuorumPeerConfig.isStandaloneEnabled()) {
            Files.write(config, List.of("standaloneEnabled=false"), StandardOpenOption.APPEND);
        }
        String properties = settings().entrySet().stream()
                // The program takes these words as a shell would leave them.
                .filter(setting -> !setting.getValue().toString().contains(" "))
                .map(setting -> " -D" + PREFIX + setting.getKey() + "=" + setting.getValue())
                .collect(Collectors.joining());
        return new ServerProcess(config, properties);
    }

    /** The port for clients in a server line, with "all addresses" or nothing before it. */
    static String onLoopback(String line) {
        String own = line.contains(":1]") ? "[::1]" : "127.0.0.1";
        return line.startsWith("server.") ? line.replaceFirst(";(0\\.0\\.0\\.0:)?(\\d+)$", ";" + own + ":$2") : line;
    }

    /** A test server is nobody else's business, whatever the test wrote. */
    private static void keepToLoopback(Path config) throws IOException {
        List<String> lines = new ArrayList<>();
        boolean hasPort = false;
        boolean hasSecurePort = false;
        boolean hasIpv6 = false;
        for (String line : Files.readAllLines(config)) {
            hasPort |= line.startsWith("clientPort=");
            hasSecurePort |= line.startsWith("secureClientPort=");
            hasIpv6 |= line.contains(":1]");
            if (line.startsWith("dynamicConfigFile=")) {
                keepToLoopback(Paths.get(line.substring(line.indexOf('=') + 1)));
            }
            if (!line.startsWith("clientPortAddress=") && !line.startsWith("secureClientPortAddress=")) {
                lines.add(onLoopback(line));
            }
        }
        String loopback = hasIpv6 ? "::1" : "127.0.0.1";
        if (hasPort) {
            lines.add("clientPortAddress=" + loopback);
        }
        if (hasSecurePort) {
            lines.add("secureClientPortAddress=" + loopback);
        }
        Files.write(config, lines);
    }

    private ServerProcess(Path config, String properties) throws IOException {
        this.config = config;
        ProcessBuilder builder = new ProcessBuilder(System.getenv("OXKEEPER_BIN"), "server", config.toString());
        builder.environment().put("JVMFLAGS", flags() + properties);
        File log = new File(System.getProperty("oxkeeper.log"));
        builder.redirectErrorStream(true).redirectOutput(ProcessBuilder.Redirect.appendTo(log));
        process = builder.start();
        stopAtExit = new Thread(process::destroyForcibly);
        Runtime.getRuntime().addShutdownHook(stopAtExit);
    }

    private static Path write(Properties settings) throws IOException {
        Path config = Files.createTempFile(new File(System.getProperty("build.test.dir")).toPath(), "zoo", ".cfg");
        try (OutputStream out = Files.newOutputStream(config)) {
            settings.store(out, null);
        }
        return config;
    }

    /** What a test set as {@code zookeeper.*} for a server in its process, under the names of zoo.cfg. */
    static Properties settings() {
        Properties settings = new Properties();
        Properties all = System.getProperties();
        for (String name : all.stringPropertyNames()) {
            if (name.startsWith(PREFIX) && !NOT_A_SETTING.matcher(name).matches()) {
                settings.setProperty(name.substring(PREFIX.length()), all.getProperty(name));
            }
        }
        settings.values().remove(REFUSING_PROVIDER);
        return settings;
    }

    /** The settings whose names do not begin with "zookeeper." */
    private static String flags() throws IOException {
        String flags = Stream.of("jute.maxbuffer", "readonlymode.enabled", "znode.container.checkIntervalMs",
                        "java.security.krb5.conf", LOGINS)
                .filter(name -> System.getProperty(name) != null)
                .map(name -> "-D" + name + "=" + System.getProperty(name))
                .collect(Collectors.joining(" "));
        return System.getProperty(LOGINS) == null ? flags + logins() : flags;
    }

    /** A test may have made the users of its server in memory: the other process gets them as a file. */
    private static String logins() throws IOException {
        String section = System.getProperty("zookeeper.sasl.serverconfig", "Server");
        AppConfigurationEntry[] entries;
        try {
            entries = Configuration.getConfiguration().getAppConfigurationEntry(section);
        } catch (SecurityException thereAreNone) {
            return "";
        }
        if (entries == null) {
            return "";
        }
        StringBuilder text = new StringBuilder(section + " {\n");
        for (AppConfigurationEntry entry : entries) {
            text.append(entry.getLoginModuleName()).append(" required");
            entry.getOptions().forEach((name, value) -> text.append(" " + name + "=\"" + value + "\""));
            text.append(";\n");
        }
        Path file = Files.createTempFile(new File(System.getProperty("build.test.dir")).toPath(), "jaas", ".conf");
        Files.write(file, text.append("};\n").toString().getBytes(StandardCharsets.UTF_8));
        return " -D" + LOGINS + "=" + file;
    }

    /**
     * Returns when the server answers. Tests look for one four times a second; this spares them the first
     * look in vain. A port alone says little: it is open before the files are read.
     */
    void waitForAnswer(InetSocketAddress address) throws IOException {
        waitForAnswer(address, "ruok", "");
    }

    /** As above, until what the server answers to a four-letter word has {@code wanted} in it. */
    public void waitForAnswer(InetSocketAddress address, String word, String wanted) throws IOException {
        waitUntil(() -> answer(address, word).map(text -> text.contains(wanted)).orElse(false), address);
    }

    /** For a port that speaks TLS. */
    void waitForPort(InetSocketAddress address) throws IOException {
        waitUntil(() -> isOpen(address), address);
    }

    private void waitUntil(BooleanSupplier isReady, InetSocketAddress address) throws IOException {
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(START_SECONDS);
        while (!isReady.getAsBoolean()) {
            if (!process.isAlive()) {
                throw new IOException("the server ended with code " + process.exitValue());
            }
            if (System.nanoTime() > end) {
                throw new IOException("the server does not answer on " + address);
            }
            pause();
        }
    }

    private static boolean isOpen(InetSocketAddress address) {
        try (Socket socket = new Socket()) {
            socket.connect(address);
            return true;
        } catch (IOException notYet) {
            return false;
        }
    }

    private static Optional<String> answer(InetSocketAddress address, String word) {
        try (Socket socket = new Socket()) {
            socket.connect(address);
            socket.setSoTimeout(ANSWER_MS);
            socket.getOutputStream().write(word.getBytes(StandardCharsets.US_ASCII));
            byte[] text = socket.getInputStream().readAllBytes();
            return Optional.of(new String(text, StandardCharsets.UTF_8)).filter(answer -> !answer.isEmpty());
        } catch (IOException notYet) {
            return Optional.empty();
        }
    }

    private static void pause() throws IOException {
        try {
            Thread.sleep(10);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted", e);
        }
    }

    /** The server list that the program wrote when it changed; nothing as long as it has not. */
    Optional<QuorumVerifier> members() {
        try {
            String file = read(config).getProperty("dynamicConfigFile");
            String version = file == null ? null : QuorumPeerConfig.getVersionFromFilename(file);
            if (version == null) {
                return Optional.empty();
            }
            Properties members = read(Paths.get(file));
            members.setProperty("version", version);
            return Optional.of(QuorumPeerConfig.parseDynamicConfig(members, 3, false, false, null));
        } catch (IOException | QuorumPeerConfig.ConfigException beingWritten) {
            return Optional.empty();
        }
    }

    private static Properties read(Path file) throws IOException {
        Properties properties = new Properties();
        try (Reader text = Files.newBufferedReader(file)) {
            properties.load(text);
        }
        return properties;
    }

    boolean isAlive() {
        return process.isAlive();
    }

    void join() throws InterruptedException {
        process.waitFor();
    }

    public void stop() {
        process.destroy();
        try {
            if (!process.waitFor(STOP_SECONDS, TimeUnit.SECONDS)) {
                process.destroyForcibly().waitFor();
                throw new IllegalStateException("the server did not stop when asked to");
            }
            Runtime.getRuntime().removeShutdownHook(stopAtExit);
        } catch (InterruptedException e) {
            process.destroyForcibly();
            Thread.currentThread().interrupt();
        }
    }
}
