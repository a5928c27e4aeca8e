/**
 * A broker can run an embedded server for ZooKeeper clients. This file defines the `zookeeper.*` settings of that
 * server. They are not the settings with the same prefix that Kafka 3 used to connect to ZooKeeper.
 */
import { atLeast, between, int, list, password, string } from '../key.ts';

const MIB = 1024 * 1024;
/** The limits of the metadata tree. */
const sessionTimeouts = between(100, 30 * 60_000);

export const zookeeperKeys = {
  'zookeeper.port': int(null, {
    valid: between(0, 65_535),
    doc: "Port for ZooKeeper's clients, usually 2181. Port 0 selects a free port. In a cluster, set it on all voters of the metadata quorum.",
  }),
  'zookeeper.listener.name': string(null, {
    doc: 'The listener whose host and TLS settings also apply to zookeeper.port. It must not use SASL. The default is the first listener.',
  }),
  'zookeeper.min.session.timeout.ms': int(4000, {
    valid: sessionTimeouts,
    doc: 'The shortest session timeout that a ZooKeeper client gets (minSessionTimeout in ZooKeeper).',
  }),
  'zookeeper.max.session.timeout.ms': int(40_000, {
    valid: sessionTimeouts,
    doc: 'The longest session timeout that a ZooKeeper client gets (maxSessionTimeout in ZooKeeper).',
  }),
  'zookeeper.max.request.bytes': int(MIB - 1, {
    valid: between(1024, 4 * MIB),
    doc: 'The largest request of a ZooKeeper client, and so the largest value of a node (jute.maxbuffer in ZooKeeper). A larger request closes the connection.',
  }),
  'zookeeper.max.outstanding.requests': int(1000, {
    valid: atLeast(1),
    doc: 'The broker stops reading from busy ZooKeeper clients while this many requests wait for their response (globalOutstandingLimit in ZooKeeper).',
  }),
  'zookeeper.max.connections.per.ip': int(60, {
    valid: atLeast(0),
    doc: 'Connections of ZooKeeper clients from one address to one broker (maxClientCnxns in ZooKeeper). 0 means no limit.',
  }),
  'zookeeper.max.nodes': int(500_000, {
    valid: between(10, 800_000),
    doc: 'ZooKeeper clients cannot create nodes while applications have this many nodes in the coordination tree.',
  }),
  'zookeeper.max.bytes': int(128 * MIB, {
    valid: between(1024, 160 * MIB),
    doc: 'ZooKeeper clients cannot add data while the paths, values and ACLs of all nodes of applications have this size.',
  }),
  'zookeeper.container.check.interval.ms': int(60_000, {
    valid: atLeast(1),
    doc: 'How often the leader deletes empty containers and nodes whose time to live has passed.',
  }),
  'zookeeper.super.digest': password({
    doc: 'The digest id, NAME:HASH, of a ZooKeeper user to whom the ACLs of nodes do not apply.',
  }),
  'zookeeper.four.letter.words': list(['ruok', 'isro', 'envi', 'srvr', 'mntr', 'conf', 'wchs'], {
    doc: 'The four-letter words that zookeeper.port answers (4lw.commands.whitelist in ZooKeeper). * allows all. They need no login.',
  }),
} as const;
