/**
 * Loads the code that implements the methods of `Admin`. In a web page, this code is not downloaded until the
 * application first calls one of the methods.
 */
import { loadAdminFunctions } from '#admin';
import type { AbortSignalLike } from '@odradek/ports';
import type { Cluster } from '../cluster/cluster.ts';
import { withRetries } from '../errors/retry.ts';
import type { AdminFunctions } from './at-once.ts';

export type { AdminFunctions } from './at-once.ts';

/** If a web page cannot fetch the code, it tries again for as long as it would repeat a failed request. */
export const loadFunctions = (
  { host, retry }: Pick<Cluster, 'host' | 'retry'>,
  signal?: AbortSignalLike,
): Promise<AdminFunctions> => withRetries(host, retry, loadAdminFunctions, signal);
