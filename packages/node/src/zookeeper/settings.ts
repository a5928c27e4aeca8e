/**
 * A broker can serve ZooKeeper clients. This module reads the settings of that service from the broker's configuration.
 */
import { LISTENER_PROTOCOLS } from '@odradek/broker';
import type { BrokerConfig, ParsedBrokerConfig } from '@odradek/broker';
import type { Entrance } from '@odradek/broker/entrances';
import type { ZooKeeperSettings } from '@odradek/zookeeper';
import { BrokerConfigError } from '../running-broker.ts';

/** A user's name, and the SHA-1 hash of "name:password" in Base64. */
const DIGEST = /^[^:]+:[A-Za-z0-9+/]{27}=$/;

/** @throws BrokerConfigError if the settings are invalid */
export function settingsOf(config: BrokerConfig): Omit<ZooKeeperSettings, 'watchBytesMax'> {
  const settings = {
    sessionTimeoutMsMin: config['zookeeper.min.session.timeout.ms'],
    sessionTimeoutMsMax: config['zookeeper.max.session.timeout.ms'],
    requestBytesMax: config['zookeeper.max.request.bytes'],
    outstandingRequestsMax: config['zookeeper.max.outstanding.requests'],
    connectionsPerHostMax: config['zookeeper.max.connections.per.ip'],
    nodesMax: config['zookeeper.max.nodes'],
    bytesMax: config['zookeeper.max.bytes'],
    containerCheckIntervalMs: config['zookeeper.container.check.interval.ms'],
    superDigest: config['zookeeper.super.digest'],
    fourLetterWords: config['zookeeper.four.letter.words'],
  };
  if (settings.sessionTimeoutMsMin > settings.sessionTimeoutMsMax)
    throw new BrokerConfigError(
      'zookeeper.min.session.timeout.ms is larger than zookeeper.max.session.timeout.ms: change one of them',
    );
  if (settings.superDigest !== null && !DIGEST.test(settings.superDigest))
    throw new BrokerConfigError(
      'zookeeper.super.digest is not NAME:HASH. Get the hash with: printf NAME:PASSWORD | openssl sha1 -binary | base64',
    );
  return settings;
}

/** A listener with SASL is refused, because the ZooKeeper port would let in clients that have not logged in. */
export function entranceOf(
  { config, listeners }: ParsedBrokerConfig,
  entrances: readonly Entrance[],
): Entrance {
  const wanted = config['zookeeper.listener.name']?.toUpperCase();
  const found = entrances.find(({ name }) => name === 'zookeeper');
  if (found === undefined)
    throw new BrokerConfigError(
      `zookeeper.listener.name=${wanted} is not a listener: use one of ${listeners.map((it) => it.name).join(', ')}`,
    );
  if (LISTENER_PROTOCOLS[found.listener.protocol].isSasl)
    throw new BrokerConfigError(
      `zookeeper.port does not support SASL, which the listener ${found.listener.name} requires: name another listener in zookeeper.listener.name`,
    );
  return found;
}
