/** Chooses the group protocol of a consumer: the classic protocol or the consumer protocol (KIP-848). */
import { ErrorCode } from '@odradek/protocol';
import type { Cluster } from '../cluster/cluster.ts';
import { featureLevel } from '../cluster/feature-level.ts';
import { BrokerError, UnsupportedApi } from '../errors/errors.ts';
import type { ConsumerSettings } from './consumer-options.ts';

/** The feature of clusters that have the new protocol (KIP-848). */
const FEATURE = 'group.version';

/** With the new protocol, the broker decides these. */
const DECIDED_BY_BROKER = ['assignors', 'sessionTimeoutMs', 'heartbeatIntervalMs'] as const;

/** The coordinator does not have the new protocol, or the group has members that do not support it. */
const DECLINED: ReadonlySet<number> = new Set([
  ErrorCode.UNSUPPORTED_VERSION,
  ErrorCode.GROUP_ID_NOT_FOUND,
]);

/**
 * Returns the protocol that the program has chosen, or else the best one that the cluster and the options allow.
 *
 * Throws RangeError for options that do not belong to the chosen protocol.
 */
export async function chooseProtocol(
  cluster: Cluster,
  settings: ConsumerSettings,
): Promise<'classic' | 'consumer'> {
  const { protocol, serverAssignor, groupInstanceId } = settings;
  const classic = DECIDED_BY_BROKER.find((name) => settings[name] !== undefined);
  if (protocol === 'consumer' && classic !== undefined)
    throw new RangeError(
      `${classic} belongs to the classic protocol: leave it out, or set protocol: 'classic'`,
    );
  if (protocol === 'classic' && serverAssignor !== undefined)
    throw new RangeError("serverAssignor belongs to the new protocol: set protocol: 'consumer'");
  if (protocol !== undefined) return protocol;
  // A static member that has crashed can return at once only with the classic protocol.
  if (classic !== undefined || groupInstanceId !== undefined) return 'classic';
  return (await featureLevel(cluster, FEATURE)) > 0 ? 'consumer' : 'classic';
}

/** Whether the group does not take members with the new protocol, but may take this one with the classic protocol. */
export const isDeclined = (error: unknown): boolean =>
  error instanceof UnsupportedApi || (error instanceof BrokerError && DECLINED.has(error.code));
