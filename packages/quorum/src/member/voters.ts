/**
 * Tracks which nodes are the voters of the metadata quorum, and how that set has changed over time. A voter is
 * identified by its node id together with the directory id of its storage (KIP-853). A node that loses its storage
 * forgets how it has voted, so it does not count as the same voter afterwards.
 */
import { offset, type NodeId, type Offset, type Uuid } from '@odradek/protocol';

export interface VoterEndpoint {
  readonly name: string;
  readonly host: string;
  readonly port: number;
}

export interface Voter {
  readonly id: NodeId;
  readonly directoryId: Uuid;
  /** Addresses for the brokers of the other members. The quorum itself uses only node ids. */
  readonly endpoints?: readonly VoterEndpoint[];
}

/** Sorted by id. Empty while the voters are unknown: then no member votes. */
export type VoterSet = readonly Voter[];

export const isVoterIn = (voters: VoterSet, id: NodeId, directoryId: Uuid): boolean =>
  voters.some((voter) => voter.id === id && voter.directoryId === directoryId);

export const idsOf = (voters: VoterSet): readonly NodeId[] => voters.map((voter) => voter.id);

export const withVoterAdded = (voters: VoterSet, voter: Voter): VoterSet =>
  [...voters, voter].sort((a, b) => a.id - b.id);

export const withVoterRemoved = (voters: VoterSet, id: NodeId): VoterSet =>
  voters.filter((voter) => voter.id !== id);

interface Entry {
  readonly offset: Offset;
  readonly voters: VoterSet;
}

/**
 * The sets of voters in the log. The newest set applies as soon as its record is appended, committed or not (Raft,
 * section 4.1). If the record is truncated, the previous set applies again. So the sets are stored with their offsets.
 */
export class VoterHistory {
  /** The set before the first record. */
  #base: VoterSet;
  #isProvisional = true;
  #entries: readonly Entry[] = [];

  /** `base` is the lone voter, or empty if several voters are configured. */
  constructor(base: VoterSet) {
    this.#base = base;
  }

  /** Whether neither a record nor a snapshot contains the voters. */
  get isProvisional(): boolean {
    return this.#isProvisional && this.#entries.length === 0;
  }

  /** Sets the voters of a new quorum, when the directory ids of all configured voters are known. */
  setProvisional(base: VoterSet): void {
    this.#base = base;
  }

  get latest(): VoterSet {
    return this.#entries.at(-1)?.voters ?? this.#base;
  }

  /** Offset of the record with the latest set; -1 if there is none. */
  get latestOffset(): Offset {
    return this.#entries.at(-1)?.offset ?? offset(-1);
  }

  /** Returns the set that applies before `nextOffset`. */
  before(nextOffset: Offset): VoterSet {
    return this.#entries.findLast((entry) => entry.offset < nextOffset)?.voters ?? this.#base;
  }

  add(at: Offset, voters: VoterSet): void {
    this.#entries = [...this.#entries.filter((entry) => entry.offset < at), { offset: at, voters }];
  }

  /** Drops the sets of truncated records. `end` is the new end of the log. */
  truncateTo(end: Offset): void {
    this.#entries = this.#entries.filter((entry) => entry.offset < end);
  }

  /** Replaces all sets after a snapshot has replaced the log. */
  restart(base: VoterSet): void {
    this.#base = base;
    this.#isProvisional = false;
    this.#entries = [];
  }
}
