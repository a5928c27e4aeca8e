/** Spreads the shares evenly, moves as few as it can, and leaves each with a server that has read it until its heir has. */
import type { Claim, ShareMap } from './share-map.ts';
import { findProblems, isProven } from './verdicts.ts';

/** `claims` is not empty. */
export function assignShares(count: number, claims: readonly Claim[]): ShareMap {
  // Addresses outlast a restart, and so do the stores.
  const all = [...claims].sort((a, b) =>
    a.address + a.serverId < b.address + b.serverId ? -1 : 1,
  );
  const staying = all.every((it) => it.isLeaving) ? all : all.filter((it) => !it.isLeaving);
  const problems = findProblems(staying);
  const well = staying.filter(({ serverId }) => !problems.has(serverId));
  const proven = well.filter((server) => isProven(server, well));
  const leaving = all.filter(({ isLeaving }) => isLeaving);
  const heirs = chooseHeirs(count, well);
  const standbys = chooseStandbys(heirs, well);
  return {
    epoch: Math.max(...all.map(({ epoch }) => epoch)) + 1,
    servers: all.map((server) => ({
      serverId: server.serverId,
      address: server.address,
      isLeaving: server.isLeaving,
      problem: problems.get(server.serverId),
      isOnTrial: well.includes(server) && !proven.includes(server),
    })),
    shares: heirs.map((heir, share) => {
      const former = claimantOf(all, 'owned', share);
      const preferred = [heir, former].filter((it) => it !== undefined && proven.includes(it));
      const holder = [...preferred, ...proven, ...leaving, former].find((it) =>
        it?.held.includes(share),
      );
      return {
        owner: (holder ?? preferred[0] ?? proven[share % proven.length]!).serverId,
        heir: heir.serverId,
        standbys: standbys[share]!.map(({ serverId }) => serverId),
      };
    }),
  };
}

/** A server that was frozen still claims what others have got meanwhile. */
const claimantOf = (
  claims: readonly Claim[],
  role: 'owned' | 'due',
  share: number,
): Claim | undefined =>
  claims.filter((it) => it[role].includes(share)).sort((a, b) => b.epoch - a.epoch)[0];

/** Counts what the servers get of `total`, so that no two differ by more than one. */
class Loads {
  readonly #counts = new Map<Claim, number>();
  readonly #even: number;
  #spare: number;

  constructor(total: number, serverCount: number) {
    this.#even = Math.floor(total / serverCount);
    this.#spare = total % serverCount;
  }

  hasRoom(server: Claim): boolean {
    return this.#of(server) < this.#even + (this.#spare > 0 ? 1 : 0);
  }

  /** Adds one to the candidate that has least. */
  give(candidates: readonly Claim[]): Claim | undefined {
    const [server] = [...candidates].sort((a, b) => this.#of(a) - this.#of(b));
    if (server === undefined) return undefined;
    if (this.#of(server) >= this.#even) this.#spare--;
    this.#counts.set(server, this.#of(server) + 1);
    return server;
  }

  /** Passes one on if a candidate has at least two less. Returns who has it then. */
  relieve(server: Claim, candidates: readonly Claim[]): Claim {
    this.#counts.set(server, this.#of(server) - 1);
    if (this.#of(server) >= this.#even) this.#spare++;
    return this.give([server, ...candidates])!;
  }

  #of(server: Claim): number {
    return this.#counts.get(server) ?? 0;
  }
}

function chooseHeirs(count: number, servers: readonly Claim[]): Claim[] {
  const loads = new Loads(count, servers.length);
  const heirs = Array.from<Claim | undefined>({ length: count });
  // Each gives up what it got last. So a server that restarts gets back the shares of which it has stores.
  for (const server of servers)
    for (const share of server.due)
      if (loads.hasRoom(server) && claimantOf(servers, 'due', share) === server)
        heirs[share] = loads.give([server]);
  for (const share of heirs.keys())
    heirs[share] ??= loads.give(
      servers.filter((it) => loads.hasRoom(it) && it.held.includes(share)),
    );
  return heirs.map((heir) => heir ?? loads.give(servers)!);
}

function chooseStandbys(heirs: readonly Claim[], servers: readonly Claim[]): Claim[][] {
  const wanted = Math.min(Math.max(...servers.map((it) => it.standbys)), servers.length - 1);
  const loads = new Loads(wanted * heirs.length, servers.length);
  const chosen = heirs.map((): Claim[] => []);
  const fill = (fits: (server: Claim, share: number) => boolean): void => {
    for (const [share, standbys] of chosen.entries()) {
      const heir = heirs[share]!;
      // The shares of one server begin with different neighbours, so that its end does not burden a single one.
      const at = servers.indexOf(heir);
      const others = rotated(rotated(servers, at).slice(1), Math.floor(share / servers.length));
      while (standbys.length < wanted) {
        const next = loads.give(others.filter((it) => !standbys.includes(it) && fits(it, share)));
        if (next === undefined) break;
        standbys.push(next);
      }
    }
  };
  fill((server, share) => server.followed.includes(share));
  fill(() => true);
  // Each exchange makes the loads more even, so this ends.
  for (let hasChanged = true; hasChanged;) {
    hasChanged = false;
    for (const [share, standbys] of chosen.entries())
      for (const [at, standby] of standbys.entries()) {
        const free = servers.filter((it) => it !== heirs[share] && !standbys.includes(it));
        standbys[at] = loads.relieve(standby, free);
        hasChanged ||= standbys[at] !== standby;
      }
  }
  return chosen;
}

const rotated = <T>(items: readonly T[], by: number): T[] =>
  items.map((_, at) => items[(at + by) % items.length]!);
