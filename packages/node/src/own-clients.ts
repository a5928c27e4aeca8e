/**
 * The clients of `broker.connect()` end with the broker's process, but their groups would wait for them until their
 * sessions end. So their client id names the broker and its run, and the next run removes them.
 */
import type { Bus } from '@odradek/client';
import { removeMembers } from '@odradek/client/internals';
import type { Logger } from '@odradek/ports';
import { randomUUID } from 'node:crypto';

export class OwnClients {
  readonly clientId: string;
  readonly #prefix: string;
  readonly #logger: Logger;
  /** Resolves with whether the members of earlier runs are removed. */
  #removal: Promise<boolean> = Promise.resolve(false);

  constructor(nodeId: number, logger: Logger) {
    this.#prefix = `odradek-in-broker-${nodeId}-`;
    this.clientId = this.#prefix + randomUUID().slice(0, 8);
    this.#logger = logger;
  }

  /** Works in the background, with the rights of this client. If that fails, the next client tries again. */
  removeEarlier({ cluster }: Bus): void {
    const isEarlier = ({ clientId }: { readonly clientId: string }): boolean =>
      clientId.startsWith(this.#prefix) && clientId !== this.clientId;
    this.#removal = this.#removal.then(async (isDone) => {
      try {
        if (!isDone) await removeMembers(cluster, isEarlier);
        return true;
      } catch (error) {
        if (!cluster.isClosed)
          this.#logger.warn('groups may wait for members that have ended with the last run', {
            error,
          });
        return false;
      }
    });
  }
}
