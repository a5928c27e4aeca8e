/**
 * Notices servers with peers that are in another group. Each names its group in the messages that it sends to the control
 * topic anyway. That is not signed, so it only leads to a warning.
 */
import type { Clock, Logger } from '@odradek/ports';
import type { ControlChannel, Sender } from '../../log/control-channel.ts';

const TELL_AGAIN_MS = 5000;
const NAMED_MAX = 10;

/** The end of a group's name, and what it depends on besides the variables of the environment. */
export type GroupMark = readonly [
  suffix: string,
  version: number,
  shareCount: number,
  release: string,
  /** The same for servers with the same secret. Earlier versions lack it. */
  keyMark?: string,
];

/** By the name of a variable, a digest of its value that is keyed by the secret. */
export type VariableMarks = Readonly<Record<string, string>>;

interface Fields {
  readonly group?: GroupMark | undefined;
  /** Sent now and then, while a server is heard from which only they separate this one. */
  readonly variables?: VariableMarks;
}

export interface OtherGroupsParts {
  readonly channel: ControlChannel;
  readonly clock: Clock;
  readonly logger: Logger;
  /** All other servers that were heard lately in the control topic. */
  readonly heardIds: () => readonly string[];
}

/** Undefined if only the variables can differ. */
function causeOf(
  [, version, shareCount, release, keyMark]: GroupMark,
  own: GroupMark,
): string | undefined {
  if (version !== own[1]) return 'its version of Odradek has another protocol between peers';
  if (shareCount !== own[2]) return 'it has found another number of shares';
  if (release !== own[3])
    return 'it runs another release of the app: if that outlasts a deploy, compare odradek.rooms.peers.release, or else the files of the two';
  if (keyMark === own[4]) return undefined;
  return 'its odradek.rooms.peers.secret or odradek.rooms.peers.tls differs: a mistake, unless you are changing it';
}

function causeInVariables(other: VariableMarks, own: VariableMarks): string {
  const names = Object.keys({ ...own, ...other }).filter((name) => own[name] !== other[name]);
  const named = names.sort().slice(0, NAMED_MAX).join(', ');
  return `its environment differs in ${named}: if that outlasts a deploy, give all servers the same values, or set odradek.rooms.peers.release`;
}

export class OtherGroups {
  /** Undefined until the server joins its group. */
  own: { readonly group: GroupMark; readonly variables: VariableMarks } | undefined;
  readonly #parts: OtherGroupsParts;
  /** Those that were warned of. A server never changes its group. */
  #serverIds = new Set<string>();
  /** When a server that only its variables separate from this one was last heard, and when this one last told its own. */
  #heardMs = -Infinity;
  #toldMs = -Infinity;

  constructor(parts: OtherGroupsParts) {
    this.#parts = parts;
    parts.channel.add<Fields>({
      collect: () => this.#collect(),
      receive: (message) => this.#receive(message),
    });
  }

  get serverCount(): number {
    return this.#stillHeard().length;
  }

  #stillHeard(): string[] {
    return this.#parts.heardIds().filter((id) => this.#serverIds.has(id));
  }

  #collect(): Fields {
    const nowMs = this.#parts.clock.monotonicMs();
    if (this.#heardMs <= this.#toldMs || nowMs - this.#toldMs < TELL_AGAIN_MS)
      return { group: this.own?.group };
    this.#toldMs = nowMs;
    return this.own!;
  }

  #receive({ server, group, variables }: Fields & Sender): void {
    const { own } = this;
    if (own === undefined || !Array.isArray(group) || group[0] === own.group[0]) return;
    const evident = causeOf(group as GroupMark, own.group);
    if (evident === undefined) this.#heardMs = this.#parts.clock.monotonicMs();
    if (this.#serverIds.has(server)) return;
    const cause = evident ?? (variables && causeInVariables(variables, own.variables));
    if (cause === undefined) return;
    this.#serverIds = new Set([...this.#stillHeard(), server]);
    this.#parts.logger.warn('a room server is in another group, so both groups read all rooms', {
      server,
      cause,
    });
  }
}
