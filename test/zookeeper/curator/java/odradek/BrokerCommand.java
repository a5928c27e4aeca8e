package org.apache.curator.test;

import java.io.File;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.stream.Collectors;

/**
 * Translates the configuration of a ZooKeeper server into the command that starts a broker. The system properties
 * odradek.node and odradek.command contain the paths of Node and of the command.
 */
final class BrokerCommand {
  /** ZooKeeper's default for the longest session timeout, in ticks. */
  private static final int SESSION_TICKS_MAX = 20;

  private BrokerCommand() {}

  static List<String> of(InstanceSpec server, List<InstanceSpec> members, Properties zooCfg, int clientPort) {
    List<String> command = new ArrayList<>();
    command.addAll(List.of(System.getProperty("odradek.node"), System.getProperty("odradek.command"), "up", "--json"));
    command.addAll(List.of("--data-dir", new File(server.getDataDirectory(), "odradek").getPath(), "--port", "0"));
    Map<String, Object> settings = settings(zooCfg, clientPort);
    if (members.size() == 1) {
      command.add("--no-http");
    } else {
      // The brokers reach each other at the ports that Curator has chosen for ZooKeeper's quorum.
      command.addAll(List.of("--node-id", "" + server.getServerId(), "--http-port", "" + server.getQuorumPort()));
      settings.put("controller.quorum.voters", voters(members));
    }
    settings.forEach((key, value) -> command.addAll(List.of("--set", key + "=" + value)));
    return command;
  }

  private static Map<String, Object> settings(Properties zooCfg, int clientPort) {
    int tickMs = Integer.parseInt(zooCfg.getProperty("tickTime"));
    Map<String, Object> settings = new LinkedHashMap<>();
    settings.put("zookeeper.port", clientPort);
    settings.put("zookeeper.min.session.timeout.ms", zooCfg.get("minSessionTimeout"));
    settings.put(
        "zookeeper.max.session.timeout.ms", zooCfg.getOrDefault("maxSessionTimeout", SESSION_TICKS_MAX * tickMs));
    settings.put("zookeeper.max.connections.per.ip", zooCfg.get("maxClientCnxns"));
    settings.put("zookeeper.four.letter.words", "*");
    // ZooKeeper reads these two from system properties, which a test sets before it starts its server.
    settings.put("zookeeper.container.check.interval.ms", System.getProperty("znode.container.checkIntervalMs"));
    settings.put("zookeeper.super.digest", System.getProperty("zookeeper.DigestAuthenticationProvider.superDigest"));
    settings.values().removeIf(value -> value == null);
    return settings;
  }

  private static String voters(List<InstanceSpec> members) {
    return members.stream()
        .map(member -> member.getServerId() + "@127.0.0.1:" + member.getQuorumPort())
        .collect(Collectors.joining(","));
  }
}
