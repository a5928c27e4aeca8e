package org.apache.curator.test;

import java.util.List;
import java.util.Properties;

/**
 * Takes the place of Curator's class of this name, which gives a test server its configuration. With Curator's class, a
 * single ZooKeeper server would listen on all interfaces. With this class, it listens only on the loopback address.
 */
public class QuorumPeerConfigBuilder {
  private final QuorumConfigBuilder ensemble;
  private final int index;
  private final int port;

  QuorumPeerConfigBuilder(QuorumConfigBuilder ensemble, int index, int port) {
    this.ensemble = ensemble;
    this.index = index;
    this.port = port;
  }

  public InstanceSpec getInstanceSpec() {
    return members().get(index);
  }

  /** ZooKeeper's configuration, as in zoo.cfg. */
  public Properties buildProperties() throws Exception {
    Properties properties = ensemble.buildConfigProperties(index, port);
    properties.setProperty("clientPortAddress", getInstanceSpec().getHostname());
    return properties;
  }

  /** All servers of the ensemble, including this one. */
  List<InstanceSpec> members() {
    return ensemble.getInstanceSpecs();
  }
}
