/**
 * A broker can run an embedded server for ZooKeeper clients. This file defines the `zookeeper.*` settings of that
 * server. Kafka 3 also has `zookeeper.*` settings, but those are different: they configure its connection to ZooKeeper.
 */
import { atLeast, between, int, list, password, string } from '../key.ts';

const MIB = 1024 * 1024;
/** The limits of the metadata tree. */
const sessionTimeouts = between(100, 30 * 60_000);

export const zookeeperKeys = {
  'zookeeper.port': int(null, {
    valid: between(0, 65_535),
    doc: "Port of the broker's embedded server for ZooKeeper clients, usually 2181. Port 0 selects a free port. In a cluster, set it on all voters of the metadata quorum.",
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
    doc: 'Maximum size of a ZooKeeper request, and thus of a znode value, in bytes (jute.maxbuffer in ZooKeeper). A larger request closes the connection.',
  }),
  'zookeeper.max.outstanding.requests': int(1000, {
    valid: atLeast(1),
    doc: 'Maximum number of ZooKeeper requests that wait for a response, over all connections (globalOutstandingLimit in ZooKeeper). At the limit, the broker stops reading from clients that already have a request waiting.',
  }),
  'zookeeper.max.connections.per.ip': int(60, {
    valid: atLeast(0),
    doc: 'Maximum number of ZooKeeper connections from one address to one broker (maxClientCnxns in ZooKeeper). 0 means no limit.',
  }),
  'zookeeper.max.nodes': int(500_000, {
    valid: between(10, 800_000),
    doc: 'Maximum total number of znodes that applications store. At the limit, ZooKeeper clients cannot create znodes.',
  }),
  'zookeeper.max.bytes': int(128 * MIB, {
    valid: between(1024, 160 * MIB),
    doc: 'Maximum total size of the znodes that applications store, in bytes. Paths, values and ACLs all count. At the limit, ZooKeeper clients cannot add data.',
  }),
  'zookeeper.container.check.interval.ms': int(60_000, {
    valid: atLeast(1),
    doc: 'Interval at which the leader of the metadata quorum deletes empty container znodes and expired TTL znodes, in milliseconds.',
  }),
  'zookeeper.super.digest': password({
    doc: 'The ZooKeeper super user, to whom the ACLs of znodes do not apply. The value is a digest id, NAME:HASH, where HASH is the SHA-1 hash of NAME:PASSWORD in Base64.',
  }),
  'zookeeper.four.letter.words': list(['ruok', 'isro', 'envi', 'srvr', 'mntr', 'conf', 'wchs'], {
    doc: 'The four-letter words that zookeeper.port answers (4lw.commands.whitelist in ZooKeeper). * allows all of them. A client can send these commands without logging in.',
  }),
} as const;
