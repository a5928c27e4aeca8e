/**
 * Who is in which room, on all servers, and the signals between them. A server that knows of no other server writes
 * none of this to the control topic. Nor do servers that all share the partitions: a room's members are at its owner.
 */
import type { Clock, TimerHandle } from '@odradek/ports';
import type { MemberState } from '../../wire/messages.ts';
import type { RareWarnings } from '../rare-warnings.ts';
import { Audience, type AudienceServices } from './audience.ts';
import type { ControlChannel, Sender } from '../log/control-channel.ts';
import type { Signal } from './news.ts';
import type { Rechecks } from './rechecks.ts';

const HEARTBEAT_MS = 2000;
/** The members of a server end after it has been silent for this long. */
const SILENCE_MS_MAX = 6000;
/** By then all servers have given up a silent one. */
const FORGOTTEN_BEATS = 2;
/** Of the JSON of the signals that wait. */
const CHARACTERS_MAX = 96 * 1024;
const SIGNAL_AGE_MS_MAX = 5000;
/** Of the signals of all rooms that wait for their next round. */
const GATHERED_BYTES_MAX = 8 * 1024 * 1024;
const TOO_LARGE =
  "other servers do not see a member: its presence is too large for the control topic's max.message.bytes";

export interface PresenceServices {
  readonly clock: Clock;
  readonly warnings: RareWarnings;
  readonly rechecks: Rechecks;
  readonly isSharing: boolean;
}

type Change = readonly [room: string, id: string, member: MemberState | null];

interface Fields {
  readonly members?: readonly Change[];
  readonly signals?: readonly Signal[];
  /** The servers that are asked to send all their members. */
  readonly resend?: readonly string[];
  /** The sender has not told of its changes for a while. It sends all its members, and the earlier ones are void. */
  readonly wasAlone?: boolean;
  readonly isSharing?: boolean;
}

interface Peer {
  readonly isSharing: boolean;
  number: number;
  heardMs: number;
  readonly members: Map<string, Change>;
}

export class Presence {
  /** The other servers that were heard lately. */
  peerIds: readonly string[] = [];
  readonly #channel: ControlChannel;
  readonly #clock: Clock;
  readonly #warnings: RareWarnings;
  readonly #rooms = new Map<string, Audience>();
  readonly #ofAudiences: AudienceServices;
  readonly #peers = new Map<string, Peer>();
  /** The maps of changes have the key `id|room`. */
  readonly #own = new Map<string, Change>();
  readonly #unsent = new Map<string, Change>();
  readonly #resend = new Set<string>();
  #signals: { readonly signal: Signal; readonly atMs: number; readonly size: number }[] = [];
  #signalCharacters = 0;
  readonly #isSharing: boolean;
  /** Whether any peer needs this server's members and signals. */
  #hasListeners = false;
  /** A member keeps its id when its room moves. So listeners drop it together with the former owner, and need it again. */
  #beatsUntilResend = 0;
  #wasAlone = false;
  #timer: TimerHandle | undefined;

  constructor(channel: ControlChannel, { clock, warnings, rechecks, isSharing }: PresenceServices) {
    const budget = { freeBytes: GATHERED_BYTES_MAX };
    this.#ofAudiences = { clock, rechecks, budget, onEmpty: (room) => this.#rooms.delete(room) };
    this.#warnings = warnings;
    this.#channel = channel;
    this.#isSharing = isSharing;
    this.#clock = clock;
    channel.add<Fields>({
      collect: (charactersMax) => this.#collect(charactersMax),
      takeBack: (fields) => this.#takeBack(fields),
      receive: (message) => this.#receive(message),
      onGap: () => [...this.#peers.keys()].forEach((server) => this.#forget(server)),
    });
  }

  get hasPeers(): boolean {
    return this.#peers.size > 0;
  }

  membersOf(room: string): MemberState[] {
    return [...(this.#rooms.get(room)?.members.values() ?? [])];
  }

  /** The rooms that have members. */
  occupiedRooms(): string[] {
    return [...this.#rooms].flatMap(([room, { members }]) => (members.size > 0 ? room : []));
  }

  /** It is forgotten when its last member or watcher has gone, so the caller adds one. */
  audienceOf(room: string): Audience {
    const audience = this.#rooms.get(room) ?? new Audience(room, this.#ofAudiences);
    this.#rooms.set(room, audience);
    return audience;
  }

  /** Shows, changes or removes a member of this server. */
  set(room: string, id: string, member: MemberState | null): void {
    const change: Change = [room, id, member];
    if (this.#own.get(keyOf(change))?.[2]?.state === member?.state) return;
    this.#apply(change, this.#own);
    if (!this.#hasListeners) return;
    this.#unsent.set(keyOf(change), change);
    this.#channel.send();
  }

  signal(signal: Signal): void {
    this.#pass(signal);
    if (!this.#hasListeners) return;
    const size = JSON.stringify(signal).length;
    this.#signals.push({ signal, atMs: this.#clock.monotonicMs(), size });
    this.#signalCharacters += size;
    if (this.#signalCharacters > CHARACTERS_MAX) this.#coalesceSignals(CHARACTERS_MAX / 2);
    this.#channel.send();
  }

  close(): void {
    if (this.#timer !== undefined) this.#clock.clearTimeout(this.#timer);
  }

  /** Keeps the latest signal of each member, room and name, and of those the newest that fit. */
  #coalesceSignals(charactersMax: number): void {
    const seen = new Set<string>();
    this.#signalCharacters = 0;
    this.#signals = this.#signals
      .toReversed()
      .filter(({ signal: { member, room, name }, size }) => {
        const kind = `${member}|${room}|${name}`;
        if (seen.has(kind) || this.#signalCharacters + size > charactersMax) return false;
        seen.add(kind);
        this.#signalCharacters += size;
        return true;
      })
      .toReversed();
  }

  #collect(charactersMax: number): Fields {
    const wasAlone = this.#wasAlone;
    if (wasAlone) this.#sendAllMembers();
    this.#wasAlone = false;
    const members: Change[] = [];
    let characters = 0;
    for (const [key, change] of this.#unsent) {
      const { length } = JSON.stringify(change);
      if (length > charactersMax)
        this.#warnings.warn(TOO_LARGE, { room: change[0], characters: length });
      else if ((characters += length) > charactersMax) break;
      else members.push(change);
      this.#unsent.delete(key);
    }
    if (this.#signalCharacters > charactersMax) this.#coalesceSignals(charactersMax);
    if (this.#unsent.size > 0) this.#channel.send();
    const oldestMs = this.#clock.monotonicMs() - SIGNAL_AGE_MS_MAX;
    const signals = this.#signals
      .splice(0)
      .flatMap(({ signal, atMs }) => (atMs < oldestMs ? [] : signal));
    this.#signalCharacters = 0;
    const resend = [...this.#resend];
    this.#resend.clear();
    return {
      ...(members.length > 0 && { members }),
      ...(signals.length > 0 && { signals }),
      ...(resend.length > 0 && { resend }),
      ...(wasAlone && { wasAlone }),
      ...(this.#isSharing && { isSharing: true }),
    };
  }

  /** Signals are dropped. */
  #takeBack({ members = [], resend = [], wasAlone = false }: Fields): void {
    for (const change of members)
      if (!this.#unsent.has(keyOf(change))) this.#unsent.set(keyOf(change), change);
    for (const server of resend) this.#resend.add(server);
    this.#wasAlone ||= wasAlone;
  }

  #receive({
    server,
    number,
    members = [],
    signals = [],
    resend = [],
    wasAlone,
    isSharing = false,
  }: Fields & Sender): void {
    if (server === this.#channel.serverId) return;
    let peer = this.#peers.get(server);
    if (peer !== undefined && number <= peer.number) return;
    const isListener = !(isSharing && this.#isSharing);
    if (peer?.number !== number - 1) {
      if (!this.#hasListeners && isListener) this.#wasAlone = true;
      this.#forget(server);
      this.#peers.set(server, (peer = { isSharing, number, heardMs: 0, members: new Map() }));
      this.#countPeers();
      if (isListener) this.#resend.add(server);
      this.#channel.send();
      this.#beatLater();
    }
    [peer.number, peer.heardMs] = [number, this.#clock.monotonicMs()];
    if (!isListener) return this.#correct(members, wasAlone);
    if (wasAlone) this.#removeMembers(peer.members);
    for (const change of members) this.#apply(change, peer.members);
    for (const signal of signals) this.#pass(signal);
    if (!resend.includes(this.#channel.serverId)) return;
    this.#sendAllMembers();
    this.#channel.send();
  }

  /** Says again what a former owner has just contradicted. */
  #correct(changes: readonly Change[], wasAlone: boolean | undefined): void {
    if (wasAlone || changes.some((change) => this.#own.has(keyOf(change))))
      this.#beatsUntilResend ||= 1;
  }

  #countPeers(): void {
    this.peerIds = [...this.#peers.keys()];
    this.#hasListeners = [...this.#peers.values()].some((it) => !(it.isSharing && this.#isSharing));
  }

  #sendAllMembers(): void {
    for (const [key, change] of this.#own) this.#unsent.set(key, change);
  }

  #beatLater(): void {
    if (this.#channel.changes.isClosed) return;
    this.#timer ??= this.#clock.setTimeout(() => {
      this.#timer = undefined;
      if (this.#beatsUntilResend > 0 && --this.#beatsUntilResend === 0 && this.#hasListeners)
        this.#sendAllMembers();
      for (const [server, { heardMs }] of this.#peers)
        if (this.#clock.monotonicMs() - heardMs > SILENCE_MS_MAX) this.#forget(server);
      this.#channel.send();
      if (this.hasPeers) this.#beatLater();
    }, HEARTBEAT_MS);
  }

  #forget(server: string): void {
    const peer = this.#peers.get(server);
    if (peer !== undefined) this.#removeMembers(peer.members);
    if (peer?.isSharing && this.#isSharing) this.#beatsUntilResend = FORGOTTEN_BEATS;
    if (this.#peers.delete(server)) this.#countPeers();
  }

  #removeMembers(ofServer: Map<string, Change>): void {
    for (const [room, id] of ofServer.values()) this.#apply([room, id, null], ofServer);
  }

  #apply(change: Change, ofServer: Map<string, Change>): void {
    const [room, id, member] = change;
    if (member === null) ofServer.delete(keyOf(change));
    else ofServer.set(keyOf(change), change);
    this.audienceOf(room).set(id, member ?? undefined);
  }

  #pass(signal: Signal): void {
    this.#rooms.get(signal.room)?.signal(signal);
  }
}

const keyOf = ([room, id]: Change): string => `${id}|${room}`;
