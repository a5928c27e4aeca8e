package org.apache.curator.test;

import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/**
 * Takes the place of Curator's class of this name, with which TestingServer and TestingCluster start and stop a
 * ZooKeeper server. This class starts and stops a process of Odradek instead.
 */
public class ZooKeeperServerEmbeddedAdapter implements ZooKeeperMainFace {
  private static final long START_TIMEOUT_MS = 60_000;
  /** A broker that has not stopped cleanly after this time is killed. */
  private static final long STOP_TIMEOUT_MS = 3_000;
  private static final long POLL_INTERVAL_MS = 10;
  /** The brokers of clusters. A broker stays in the map after its process has ended. */
  private static final Map<InstanceSpec, Process> MEMBERS = new ConcurrentHashMap<>();

  private volatile Process broker;
  private volatile int clientPort;

  @Override
  public void start(QuorumPeerConfigBuilder config) {
    try {
      Properties zooCfg = config.buildProperties();
      int wantedPort = Integer.parseInt(zooCfg.getProperty("clientPort"));
      clientPort = wantedPort == 0 ? InstanceSpec.getRandomPort() : wantedPort;
      List<InstanceSpec> members = config.members();
      broker = new ProcessBuilder(BrokerCommand.of(config.getInstanceSpec(), members, zooCfg, clientPort))
          .redirectError(ProcessBuilder.Redirect.INHERIT)
          .start();
      if (members.size() == 1) awaitReady(broker);
      else join(config.getInstanceSpec(), members);
    } catch (Exception error) {
      kill();
      throw new FailedServerStartException(error);
    }
  }

  /**
   * Curator starts the servers of a cluster one after another, and a broker cannot get ready without the others. So
   * only the start that completes the cluster waits.
   */
  private void join(InstanceSpec server, List<InstanceSpec> members) throws IOException, InterruptedException {
    MEMBERS.put(server, broker);
    if (!members.stream().map(MEMBERS::get).allMatch(process -> process != null && process.isAlive())) return;
    for (InstanceSpec member : members) awaitReady(MEMBERS.get(member));
  }

  /** A broker prints its addresses when it is ready. They are never read, so they remain available. */
  private static void awaitReady(Process process) throws IOException, InterruptedException {
    long end = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(START_TIMEOUT_MS);
    while (process.getInputStream().available() == 0) {
      if (!process.isAlive()) throw new IOException("the broker exited with code " + process.exitValue());
      if (System.nanoTime() > end) throw new IOException("the broker was not ready after " + START_TIMEOUT_MS + " ms");
      Thread.sleep(POLL_INTERVAL_MS);
    }
  }

  @Override
  public int getClientPort() {
    return clientPort;
  }

  /** Sends SIGKILL. */
  @Override
  public void kill() {
    if (broker != null) broker.destroyForcibly().onExit().join();
  }

  /** Sends SIGTERM. It waits for the exit even in an interrupted thread, because the next broker needs the port. */
  @Override
  public void close() {
    if (broker == null) return;
    broker.toHandle().destroy();
    broker.onExit().completeOnTimeout(broker, STOP_TIMEOUT_MS, TimeUnit.MILLISECONDS).join();
    kill();
  }
}
