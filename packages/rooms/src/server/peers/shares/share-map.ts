/** What the servers tell each other through their group. Servers are named by their ids, and shares by their numbers. */
interface Member {
  readonly serverId: string;
  readonly address: string;
  /** It owns shares only until others have caught up with them. */
  readonly isLeaving: boolean;
}

/** Why a server is unwell. */
export interface Problem {
  readonly kind: 'network' | 'store';
  readonly text: string;
}

export interface MappedServer extends Member {
  /** With a problem, it owns shares only until others have caught up with them. */
  readonly problem?: Problem | undefined;
  /** It may read shares, but owns none until it and their owners have reached each other. */
  readonly isOnTrial: boolean;
}

/** The latest attempts to connect to a server have failed. */
export interface OutageReport {
  readonly isLasting: boolean;
  readonly cause: string;
}

/** What a server says when it joins. */
export interface Claim extends Member {
  /** The servers to which it has had a link, and has no outage. */
  readonly reached: readonly string[];
  /** By the id of the other server. */
  readonly outages: Readonly<Record<string, OutageReport>>;
  /** Set while it cannot write its stores. */
  readonly storeProblem?: string | undefined;
  readonly standbys: number;
  /** Of its last map, which the next three are from. */
  readonly epoch: number;
  readonly owned: readonly number[];
  /** Those of which it is the heir, in the order in which it became that. */
  readonly due: readonly number[];
  readonly followed: readonly number[];
  /** Those with which it has caught up. */
  readonly held: readonly number[];
}

export interface Placement {
  readonly owner: string;
  /** Owns the share as soon as it has caught up. Usually it is the owner. */
  readonly heir: string;
  readonly standbys: readonly string[];
}

export interface ShareMap {
  readonly epoch: number;
  readonly servers: readonly MappedServer[];
  readonly shares: readonly Placement[];
}

export type Roles = Pick<Claim, 'epoch' | 'owned' | 'due' | 'followed'>;

export const NO_ROLES: Roles = { epoch: 0, owned: [], due: [], followed: [] };

export function rolesIn({ epoch, shares }: ShareMap, serverId: string, before: Roles): Roles {
  const where = (servers: (placement: Placement) => readonly string[]): number[] =>
    shares.flatMap((placement, share) => (servers(placement).includes(serverId) ? share : []));
  const due = where(({ heir }) => [heir]);
  return {
    epoch,
    owned: where(({ owner }) => [owner]),
    due: [...new Set([...before.due.filter((share) => due.includes(share)), ...due])],
    followed: where(({ owner, heir, standbys }) => [owner, heir, ...standbys]),
  };
}

const gcd = (a: number, b: number): number => (b === 0 ? a : gcd(b, a % b));

/** Whether a room of the share can be in the partition. Both are remainders of the same hash. */
export const overlaps = (
  share: number,
  shareCount: number,
  partition: number,
  partitionCount: number,
): boolean => (share - partition) % gcd(shareCount, partitionCount) === 0;
