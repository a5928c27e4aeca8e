/** What the servers of an app tell an operator about one user. Times are on each server's wall clock. */

/**
 * What the user has tried. For a 'sign-in', nobody has checked that the page is that user's. 'connect' is a connection
 * that the server has ended, and 'stream' a request over HTTP.
 */
export type RefusedAction =
  | 'sign-in'
  | 'connect'
  | 'join'
  | 'read'
  | 'write'
  | 'presence'
  | 'signal'
  | 'stream';

export interface Refusal {
  readonly action: RefusedAction;
  readonly room?: string | undefined;
  readonly topic?: string | undefined;
  /** For a write, the mutation or the table within the topic, as in "mutation create". */
  readonly subject?: string | undefined;
  readonly errorName: string;
  readonly reason: string;
  /** Of the last of `count` equal refusals. */
  readonly atMs: number;
  readonly count: number;
}

export interface JoinedRoom {
  readonly room: string;
  /** 'checking' while the read rule is asked. */
  readonly access: 'granted' | 'denied' | 'checking';
  /** A subscription that is not live is catching up. */
  readonly subscriptions: readonly { readonly topic: string; readonly isLive: boolean }[];
}

export interface WaitingWrite {
  readonly room: string;
  readonly topic: string;
  /** As in `Refusal`. */
  readonly subject?: string | undefined;
  readonly waitedMs: number;
  readonly reason: string;
}

export interface UserConnection {
  readonly id: string;
  readonly remoteAddress: string | undefined;
  readonly connectedMs: number;
  /** Since the page has last been heard. */
  readonly silentMs: number;
  /** Whether the page does not read as fast as it is sent to. */
  readonly isSlow: boolean;
  readonly writtenCount: number;
  /** The lists may have fewer than these counts. */
  readonly roomCount: number;
  readonly waitingCount: number;
  readonly rooms: readonly JoinedRoom[];
  /** Oldest first. */
  readonly waitingWrites: readonly WaitingWrite[];
}

/** The answer of one server. */
export interface UserOnServer {
  /** More than `connections` has if they do not fit into an answer. */
  readonly connectionCount: number;
  readonly connections: readonly UserConnection[];
  /** What this server does for connections of its peers. */
  readonly relayed?: readonly UserConnection[];
  readonly refusals: readonly Refusal[];
}

export interface UserReport extends Omit<UserOnServer, 'relayed'> {
  readonly user: string;
  /** Newest first. */
  readonly refusals: readonly (Refusal & { readonly server: string })[];
  /** The ids of those that have answered. */
  readonly servers: readonly string[];
  /** These have just stopped, are cut off, or have an older version. What they know is missing. */
  readonly silentServers: readonly string[];
}

/** Names each topic and table once, however many queries read it. */
export function followedTopicsOf({ subscriptions }: JoinedRoom): string {
  const isBehind = (topic: string): boolean =>
    subscriptions.some((it) => it.topic === topic && !it.isLive);
  const topics = new Set(subscriptions.map(({ topic }) => topic));
  return Array.from(topics, (it) => (isBehind(it) ? `${it} (catching up)` : it)).join(', ');
}

/** Adds to a connection what the owners of its rooms know. */
export function withRelayed(
  own: UserConnection,
  relayed: readonly UserConnection[],
): UserConnection {
  const all = [own, ...relayed.filter(({ id }) => id === own.id)];
  const sum = (name: 'writtenCount' | 'roomCount' | 'waitingCount'): number =>
    all.reduce((total, it) => total + it[name], 0);
  return {
    ...own,
    writtenCount: sum('writtenCount'),
    roomCount: sum('roomCount'),
    waitingCount: sum('waitingCount'),
    rooms: all.flatMap((it) => it.rooms),
    waitingWrites: all.flatMap((it) => it.waitingWrites).sort((a, b) => b.waitedMs - a.waitedMs),
  };
}
