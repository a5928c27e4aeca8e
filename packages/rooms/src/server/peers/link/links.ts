/** All links of a server: it dials a peer when a channel needs that, and accepts those who dial. */
import type { Connection, Random } from '@odradek/ports';
import { messageOf } from '@odradek/ports/errors';
import { Changes } from '../../waiting.ts';
import type { Service } from './api.ts';
import { Handshake } from './handshake.ts';
import { LINK_BYTES_DEFAULT } from './link-memory.ts';
import { Link, type LinkContext, type LinkCounts } from './link.ts';
import { HAS_LEFT, LinkedPeer } from './linked-peer.ts';
import type { PeerKey } from './peer-key.ts';

/** Connections that have not proved the secret yet. A new one pushes out the oldest. */
export const STRANGERS_MAX = 256;
const REDIAL_MS = 100;

export interface LinksOptions extends Pick<LinkContext, 'clock' | 'warnings'> {
  readonly serverId: string;
  readonly random: Random;
  readonly dial: (address: string) => Promise<Connection>;
  readonly afterTurn?: LinkContext['afterTurn'] | undefined;
  readonly linkBytesMax?: number | undefined;
}

export class Links {
  readonly counts: LinkCounts = { sentBytes: 0, receivedBytes: 0, failures: 0 };
  readonly services = new Map<string, Service>();
  /** Set before any peer can know this server. */
  key: PeerKey | undefined;
  readonly #options: LinksOptions;
  readonly #context: LinkContext;
  readonly #links = new Set<Link>();
  readonly #changes: Changes;

  constructor(options: LinksOptions) {
    const { clock, warnings, afterTurn = (work) => void Promise.resolve().then(work) } = options;
    this.#options = options;
    this.#changes = new Changes(clock);
    this.#context = {
      ...{ clock, warnings, afterTurn, counts: this.counts, services: this.services },
      linkBytesMax: options.linkBytesMax ?? LINK_BYTES_DEFAULT,
      onEnd: (link) => void this.#links.delete(link),
    };
  }

  get channelCount(): number {
    return [...this.#links].reduce((sum, link) => sum + link.channelCount, 0);
  }

  accept(connection: Connection): void {
    if (this.key === undefined || this.#changes.isClosed) return connection.destroy();
    const strangers = [...this.#links].filter(
      ({ handshake }) => handshake.role === 'callee' && !handshake.isDone,
    );
    if (strangers.length >= STRANGERS_MAX) strangers[0]!.fail('too many connections wait');
    const { random, serverId } = this.#options;
    const handshake = new Handshake(this.key, random, 'callee', serverId);
    this.#add(connection.remoteAddress, handshake).attach(connection);
  }

  peerAt(serverId: string, address: string): LinkedPeer {
    const { clock, random } = this.#options;
    return new LinkedPeer(address, {
      clock,
      connect: ({ isRepeated, isDropped }) => {
        const link = this.#add(address, new Handshake(this.key!, random, 'caller', serverId));
        if (isDropped || this.#changes.isClosed) link.close(HAS_LEFT);
        else void this.#dial(link, isRepeated);
        return link;
      },
    });
  }

  close(): void {
    for (const link of this.#links) link.close('this server stops');
    this.#changes.close();
  }

  #add(address: string, handshake: Handshake): Link {
    const link = new Link(this.#context, address, handshake);
    this.#links.add(link);
    return link;
  }

  async #dial(link: Link, isRepeated: boolean): Promise<void> {
    try {
      if (isRepeated) await this.#changes.pause(REDIAL_MS);
      link.attach(await this.#options.dial(link.remoteAddress));
    } catch (error) {
      link.fail(messageOf(error));
    }
  }
}
