/**
 * Who is in which room, on all servers, and the signals between them. A server that knows of no other server writes
 * none of this to the control topic. If all servers share the partitions, a room's pages are at its owner. Then signals stay
 * there, and a new state, which only server code may want elsewhere, waits for the next heartbeat.
 */
import type { Clock, TimerHandle } from '@odradek/ports';
import type { MemberState } from '../../wire/messages.ts';
import type { RareWarnings } from '../rare-warnings.ts';
import { Audience, type AudienceServices } from './audience.ts';
import type { ControlChannel, Sender } from '../log/control-channel.ts';
import type { Signal } from './news.ts';
import type { Rechecks } from '../rechecks/rechecks.ts';

const HEARTBEAT_MS = 2000;
/** The members of a server end after it has been silent for this long. */
const SILENCE_MS_MAX = 6000;
/** By then the others have given up a silent server, too. */
const FORGOTTEN_BEATS = 2;
/** Of the JSON of the signals that wait. */
const CHARACTERS_MAX = 96 * 1024;
const SIGNAL_AGE_MS_MAX = 5000;
/** Of the signals of all rooms that wait for their next round. */
const GATHERED_BYTES_MAX = 8 * 1024 * 1024;
/** The senders of shorter presences are not remembered, which spares the usual ones that work. */
const SURELY_SENT_CHARACTERS = 128;
const TOO_LARGE =
  "other servers do not see a member: its presence is too large for the control topic's max.message.bytes";
const SIGNAL_DROPPED =
  "other servers miss a signal: the waiting signals are too large for one message, or for the control topic's max.message.bytes";

/** Tells a page that other servers do not get its presence or signal. */
export type OnUnsent = (room: string, what: 'presence' | 'signal') => void;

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
  /** By the own members, and by the signals that are meant for other servers. */
  readonly #senders = new WeakMap<MemberState | Signal, OnUnsent>();
  #signals: { readonly signal: Signal; readonly atMs: number; readonly size: number }[] = [];
  #signalCharacters = 0;
  readonly #isSharing: boolean;
  /** Whether another server may have pages in the rooms of this one. */
  #hasListeners = false;
  /** The keys of the own members that are sent again, each after so many heartbeats. */
  readonly #later = new Map<string, number>();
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
  set(room: string, id: string, member: MemberState | null, onUnsent?: OnUnsent): void {
    const change: Change = [room, id, member];
    const before = this.#own.get(keyOf(change))?.[2];
    if (before?.state === member?.state) return;
    this.#apply(change, this.#own);
    if (member && onUnsent && member.state.length > SURELY_SENT_CHARACTERS)
      this.#senders.set(member, onUnsent);
    if (!this.hasPeers) return;
    if (before && member && !this.#hasListeners) return void this.#later.set(keyOf(change), 1);
    this.#unsent.set(keyOf(change), change);
    this.#channel.send();
  }

  signal(signal: Signal, onUnsent?: OnUnsent): void {
    this.#pass(signal);
    if (!this.#hasListeners) return;
    if (onUnsent) this.#senders.set(signal, onUnsent);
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
      .filter(({ signal, size }) => {
        const { member, room, name } = signal;
        const kind = `${member}|${room}|${name}`;
        if (seen.has(kind)) return false;
        if (this.#signalCharacters + size > charactersMax) {
          this.#dropSignal(signal);
          return false;
        }
        seen.add(kind);
        this.#signalCharacters += size;
        return true;
      })
      .toReversed();
  }

  #dropSignal(signal: Signal): void {
    this.#warnings.warn(SIGNAL_DROPPED, { room: signal.room });
    this.#senders.get(signal)?.(signal.room, 'signal');
  }

  #collect(charactersMax: number): Fields {
    const wasAlone = this.#wasAlone;
    if (wasAlone) this.#sendAllMembers();
    this.#wasAlone = false;
    const members: Change[] = [];
    let characters = 0;
    for (const [key, change] of this.#unsent) {
      const { length } = JSON.stringify(change);
      const [room, id, member] = change;
      if (length > charactersMax) {
        this.#warnings.warn(TOO_LARGE, { room, characters: length });
        if (member) {
          this.#senders.get(member)?.(room, 'presence');
          // The others would go on showing its earlier state. This loop visits the new entry, too.
          this.#unsent.delete(key);
          this.#unsent.set(key, [room, id, null]);
          continue;
        }
      } else if ((characters += length) > charactersMax) break;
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

  #takeBack({ members = [], signals = [], resend = [], wasAlone = false }: Fields): void {
    for (const signal of signals) this.#dropSignal(signal);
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
    if (peer?.number !== number - 1) {
      if (!this.hasPeers) this.#wasAlone = true;
      this.#forget(server);
      this.#peers.set(server, (peer = { isSharing, number, heardMs: 0, members: new Map() }));
      this.#countPeers();
      this.#resend.add(server);
      this.#channel.send();
      this.#beatLater();
    }
    [peer.number, peer.heardMs] = [number, this.#clock.monotonicMs()];
    if (wasAlone) this.#removeMembers(peer.members);
    for (const change of members) this.#apply(change, peer.members);
    for (const signal of signals) this.#pass(signal);
    if (!resend.includes(this.#channel.serverId)) return;
    this.#sendAllMembers();
    this.#channel.send();
  }

  #countPeers(): void {
    this.peerIds = [...this.#peers.keys()];
    this.#hasListeners = [...this.#peers.values()].some((it) => !(it.isSharing && this.#isSharing));
  }

  #sendDueMembers(): void {
    for (const [key, beats] of this.#later)
      if (beats > 1) this.#later.set(key, beats - 1);
      else if (this.#later.delete(key) && this.#own.has(key))
        this.#unsent.set(key, this.#own.get(key)!);
  }

  #sendAllMembers(): void {
    for (const [key, change] of this.#own) this.#unsent.set(key, change);
  }

  #beatLater(): void {
    if (this.#channel.changes.isClosed) return;
    this.#timer ??= this.#clock.setTimeout(() => {
      this.#timer = undefined;
      this.#sendDueMembers();
      for (const [server, { heardMs }] of this.#peers)
        if (this.#clock.monotonicMs() - heardMs > SILENCE_MS_MAX) this.#forget(server);
      this.#channel.send();
      if (this.hasPeers) this.#beatLater();
    }, HEARTBEAT_MS);
  }

  #forget(server: string): void {
    const peer = this.#peers.get(server);
    if (peer !== undefined) this.#removeMembers(peer.members);
    if (this.#peers.delete(server)) this.#countPeers();
  }

  #removeMembers(ofServer: Map<string, Change>): void {
    for (const [room, id] of ofServer.values()) this.#apply([room, id, null], ofServer);
  }

  /** A member keeps its id when its room moves, so for a while two servers may have it. */
  #apply(change: Change, ofServer: Map<string, Change>): void {
    const [room, id, member] = change;
    const key = keyOf(change);
    if (member === null) ofServer.delete(key);
    else ofServer.set(key, change);
    // The others have got the former owner's word last.
    if (ofServer !== this.#own && this.#own.has(key)) this.#later.set(key, FORGOTTEN_BEATS);
    else this.audienceOf(room).set(id, member ?? this.#atAnyPeer(key));
  }

  #atAnyPeer(key: string): MemberState | undefined {
    for (const { members } of this.#peers.values())
      if (members.has(key)) return members.get(key)![2]!;
    return undefined;
  }

  #pass(signal: Signal): void {
    this.#rooms.get(signal.room)?.signal(signal);
  }
}

const keyOf = ([room, id]: Change): string => `${id}|${room}`;
