/**
 * Notices servers with peers that are in another group. Each names its group in the messages that it sends to the control
 * topic anyway. That is not signed, so it only leads to a warning.
 */
import type { Logger } from '@odradek/ports';
import type { ControlChannel } from '../../log/control-channel.ts';

/** The end of a group's name, and what it depends on besides the secret. */
export type GroupMark = readonly [
  suffix: string,
  version: number,
  shareCount: number,
  release: string,
];

export interface OtherGroupsParts {
  readonly channel: ControlChannel;
  readonly logger: Logger;
  /** All other servers that were heard lately in the control topic. */
  readonly heardIds: () => readonly string[];
}

function causeOf([, version, shareCount, release]: GroupMark, own: GroupMark): string {
  if (version !== own[1]) return 'its version of Odradek has another protocol between peers';
  if (shareCount !== own[2]) return 'it has found another number of shares';
  if (release !== own[3])
    return 'it runs another release of the app: if that outlasts a deploy, compare odradek.rooms.peers.release, or else the files of the two';
  return 'its odradek.rooms.peers.secret or odradek.rooms.peers.tls differs: a mistake, unless you are changing it';
}

export class OtherGroups {
  /** Undefined until the server joins its group. */
  own: GroupMark | undefined;
  readonly #parts: OtherGroupsParts;
  /** Those that were warned of. A server never changes its group. */
  #serverIds = new Set<string>();

  constructor(parts: OtherGroupsParts) {
    this.#parts = parts;
    parts.channel.add<{ readonly group?: GroupMark | undefined }>({
      collect: () => ({ group: this.own }),
      receive: ({ server, group }) => this.#receive(server, group),
    });
  }

  get serverCount(): number {
    return this.#stillHeard().length;
  }

  #stillHeard(): string[] {
    return this.#parts.heardIds().filter((id) => this.#serverIds.has(id));
  }

  #receive(server: string, group: GroupMark | undefined): void {
    const { own } = this;
    if (own === undefined || !Array.isArray(group)) return;
    if (group[0] === own[0] || this.#serverIds.has(server)) return;
    this.#serverIds = new Set([...this.#stillHeard(), server]);
    this.#parts.logger.warn('a room server is in another group, so both groups read all rooms', {
      server,
      cause: causeOf(group, own),
    });
  }
}
