package oxkeeper.interop;

import java.io.File;
import java.io.IOException;
import java.io.StringReader;
import java.io.UncheckedIOException;
import java.lang.reflect.Field;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Paths;
import java.util.Collections;
import java.util.Map;
import java.util.Properties;
import java.util.WeakHashMap;
import java.util.stream.Collectors;
import net.bytebuddy.implementation.bind.annotation.This;
import org.apache.zookeeper.server.ZooKeeperServer;
import org.apache.zookeeper.server.quorum.Follower;
import org.apache.zookeeper.server.quorum.Leader;
import org.apache.zookeeper.server.quorum.Observer;
import org.apache.zookeeper.server.quorum.QuorumPeer;
import org.apache.zookeeper.server.quorum.QuorumPeer.LearnerType;
import org.apache.zookeeper.server.quorum.QuorumPeer.ServerState;
import org.apache.zookeeper.server.quorum.QuorumPeerConfig;
import org.apache.zookeeper.server.quorum.flexible.QuorumVerifier;
import org.objenesis.ObjenesisStd;

/**
 * What the members of an ensemble do in Apache's tests when they are ours: {@link PatchPeer} puts these
 * methods into {@code QuorumPeer}. The thread of the member lives as long as its process.
 */
public final class ProcessPeer {
    private static final Map<QuorumPeer, ServerProcess> PROCESSES = Collections.synchronizedMap(new WeakHashMap<>());
    private static final Leader LEADER = new ObjenesisStd().newInstance(Leader.class);
    private static final Follower FOLLOWER = new ObjenesisStd().newInstance(Follower.class);
    private static final Observer OBSERVER = new ObjenesisStd().newInstance(Observer.class);
    private static final int LOOK_MS = 50;

    private ProcessPeer() {}

    /**
     * Takes the place of reading the files, the first thing a member does when it starts, and again when
     * a test asks for its last transaction.
     */
    public static void loadDataBase(@This QuorumPeer peer) {
        if (PROCESSES.containsKey(peer)) {
            return;
        }
        try {
            ServerProcess process;
            if (hasConfigFile(peer)) {
                restorePendingMembers(peer);
                process = ServerProcess.ofFile(Paths.get(configFile(peer)));
            } else {
                process = new ServerProcess(settings(peer));
            }
            PROCESSES.put(peer, process);
            if (peer.getClientPort() > 0) {
                process.waitForAnswer(new InetSocketAddress("127.0.0.1", peer.getClientPort()));
            }
        } catch (IOException e) {
            // As Java's does with files that it cannot read.
            throw new UncheckedIOException("the member does not start", e);
        }
    }

    public static void run(@This QuorumPeer peer) throws InterruptedException {
        ServerProcess process = PROCESSES.get(peer);
        while (process != null && process.isAlive()) {
            look(peer);
            Thread.sleep(LOOK_MS);
        }
        noteState(peer, ServerState.LOOKING);
    }

    /** Tests learn from fields who leads, and where everybody is. */
    public static void look(QuorumPeer peer) {
        ServerProcess process = PROCESSES.get(peer);
        // With a file of its own the object would tidy up there, and the program does that.
        if (process != null && !hasConfigFile(peer)) {
            process.members().ifPresent(members -> peer.setQuorumVerifier(members, false));
        }
        noteState(peer, getPeerState(peer));
    }

    private static void noteState(QuorumPeer peer, ServerState state) {
        peer.leader = state == ServerState.LEADING ? LEADER : null;
        peer.follower = state == ServerState.FOLLOWING ? FOLLOWER : null;
        peer.observer = state == ServerState.OBSERVING ? OBSERVER : null;
    }

    public static void shutdown(@This QuorumPeer peer) {
        ServerProcess process = PROCESSES.remove(peer);
        if (process != null) {
            process.stop();
        }
    }

    public static ServerState getPeerState(@This QuorumPeer peer) {
        switch (PROCESSES.containsKey(peer) ? ServerStatus.mode(peer.getClientPort()) : "") {
            case "leader":
                return ServerState.LEADING;
            case "follower":
                return ServerState.FOLLOWING;
            case "observer":
                return ServerState.OBSERVING;
            default:
                return ServerState.LOOKING;
        }
    }

    /** Without one a test gave the member its settings one by one. */
    private static boolean hasConfigFile(QuorumPeer peer) {
        return configFile(peer) != null;
    }

    private static String configFile(QuorumPeer peer) {
        try {
            Field name = QuorumPeer.class.getDeclaredField("configFilename");
            name.setAccessible(true);
            return (String) name.get(peer);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("not the QuorumPeer of ZooKeeper 3.9", e);
        }
    }

    /** Java keeps a server list that is on its way in memory, and has just deleted its file. */
    private static void restorePendingMembers(QuorumPeer peer) throws IOException {
        QuorumVerifier pending = peer.getLastSeenQuorumVerifier();
        if (pending != null && pending.getVersion() > peer.getQuorumVerifier().getVersion()) {
            Files.write(Paths.get(peer.getNextDynamicConfigFilename()), pending.toString().getBytes(StandardCharsets.UTF_8));
        }
    }

    private static Properties settings(QuorumPeer peer) throws IOException {
        Properties settings = ServerProcess.settings();
        File data = peer.getTxnFactory().getSnapDir().getParentFile();
        Files.write(new File(data, "myid").toPath(), Long.toString(peer.getMyId()).getBytes(StandardCharsets.UTF_8));
        String members = peer.getQuorumVerifier().toString();
        members = members.lines().map(ServerProcess::onLoopback).collect(Collectors.joining("\n"));
        settings.load(new StringReader(members));
        settings.remove("version");
        settings.setProperty("dataDir", data.toString());
        settings.setProperty("dataLogDir", peer.getTxnFactory().getDataLogDir().getParent());
        settings.setProperty("tickTime", Integer.toString(peer.getTickTime()));
        settings.setProperty("initLimit", Integer.toString(peer.getInitLimit()));
        settings.setProperty("syncLimit", Integer.toString(peer.getSyncLimit()));
        settings.setProperty("localSessionsEnabled", Boolean.toString(peer.areLocalSessionsEnabled()));
        settings.setProperty("localSessionsUpgradingEnabled", Boolean.toString(peer.isLocalSessionsUpgradingEnabled()));
        settings.setProperty("admin.enableServer", "false");
        settings.setProperty("reconfigEnabled", Boolean.toString(QuorumPeerConfig.isReconfigEnabled()));
        settings.setProperty("enableEagerACLCheck", Boolean.toString(ZooKeeperServer.isEnableEagerACLCheck()));
        if (peer.getLearnerType() == LearnerType.OBSERVER) {
            settings.setProperty("peerType", "observer");
        }
        return settings;
    }
}
