/** Contains the timeout, the error handling and the retries that all admin requests share. */
import { ErrorCode } from '@odradek/protocol';
import { genericMessageOf } from '@odradek/protocol/error-messages';
import type { Cluster } from '../cluster/cluster.ts';
import { BrokerError } from '../errors/errors.ts';
import type { ErrorPlace } from '../errors/errors.ts';
import { withRetries } from '../errors/retry.ts';

/** How long a broker may work on a request, in milliseconds. */
export const ADMIN_TIMEOUT_MS = 30_000;

/**
 * Kafka's table calls an unknown topic retriable, for clients that wait for it to appear. An administrator does not
 * wait.
 */
export const missing = (errorCode: number): { readonly retriable?: false } =>
  errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION ? { retriable: false } : {};

/**
 * Throws `BrokerError` unless `code` is 0. The message of the error is the broker's, or the description in Kafka's
 * table.
 */
export function check(code: number, place: ErrorPlace): void {
  if (code !== 0)
    throw new BrokerError(code, { ...place, detail: place.detail || genericMessageOf(code) });
}

/**
 * Repeats a request to the controller. If the controller has moved or cannot be reached, it is looked up again first.
 */
export const asController = <T>(cluster: Cluster, attempt: () => Promise<T>): Promise<T> =>
  withRetries(cluster.host, cluster.retry, async () => {
    try {
      return await attempt();
    } catch (error) {
      const isReached = error instanceof BrokerError && error.code !== ErrorCode.NOT_CONTROLLER;
      if (!isReached) cluster.forgetController();
      throw error;
    }
  });
