/**
 * A broker in the browser can keep local copies of a server's topics. `PatientCluster` is the client through which a
 * web page reads these copies. A copy can be created only while the server is reachable, but the page may be offline
 * for hours. So this client waits indefinitely for a copy that does not exist yet, whereas an ordinary client gives up
 * after a minute.
 */
import type { ClientHost, ClusterOptions, TopicMetadata } from '@odradek/client';
import { Cluster } from '@odradek/client/cluster';
import { BrokerError } from '@odradek/client/errors';
import { ErrorCode } from '@odradek/protocol/core';
import { mirrorSelector, newMirrorsChannel } from '../mirror/selection.ts';
import type { MirrorSelection } from '../mirror/selection.ts';

export class PatientCluster extends Cluster {
  override readonly isMirrored: (topic: string) => boolean;
  readonly #newMirrors: BroadcastChannel;

  /** @param name - the name of the bus */
  constructor(host: ClientHost, options: ClusterOptions, name: string, mirror: MirrorSelection) {
    super(host, options);
    this.isMirrored = mirrorSelector(mirror);
    this.#newMirrors = new BroadcastChannel(newMirrorsChannel(name));
  }

  override async topic(
    ...[name, options = {}]: Parameters<Cluster['topic']>
  ): Promise<TopicMetadata> {
    if (options.mayCreate !== true || options.timeoutMs !== undefined)
      return super.topic(name, options);
    for (;;) {
      const over = new AbortController();
      const again = this.#whenCreated(name, over.signal).then(() => super.topic(name, options));
      try {
        return await Promise.race([super.topic(name, options), again]);
      } catch (error) {
        const isPending =
          error instanceof BrokerError && error.code === ErrorCode.LEADER_NOT_AVAILABLE;
        if (!isPending || this.isClosed) throw error;
      } finally {
        over.abort();
      }
    }
  }

  override close(): void {
    this.#newMirrors.close();
    super.close();
  }

  /** The broker tells all tabs when it has created a copy. */
  #whenCreated(topic: string, signal: AbortSignal): Promise<void> {
    return new Promise((resolve) =>
      this.#newMirrors.addEventListener(
        'message',
        ({ data }) => {
          if (data === topic) resolve();
        },
        { signal },
      ),
    );
  }
}
