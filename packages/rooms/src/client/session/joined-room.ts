/** A room that any front wants something of. */
import type { FromServer, PublicUser } from '../../wire/messages.ts';
import type { RoomStatus } from '../api.ts';
import type { Failure } from '../errors.ts';
import type { Kind, Want } from '../link.ts';
import type { CopyName } from '../storage/format.ts';
import type { Copy } from './copy.ts';
import type { Guess } from './early-requests.ts';
import { EventCopy } from './event-copy.ts';
import { Feed } from './feed.ts';
import { Part, failureOf } from './part.ts';
import type { Context, Interest, RoomState } from './part.ts';
import { OwnPresence, Watch, isSmall } from './presence.ts';
import { newRowCopy } from './row-copy.ts';
import { RowSearch } from './row-search.ts';
import { UnreadCount } from './unread-count.ts';

export interface RoomHost extends Context {
  user(): PublicUser | undefined;
  /** Keeps an unread count alive while its marker waits for the server. */
  keepCounting(room: string, topic: string, isKept: boolean): void;
}

/** A signal is stale by the time that so many bytes in front of it are sent. */
const SIGNAL_BACKLOG_BYTES = 256 * 1024;

class StatusPart extends Part<'status'> {
  wanted(): void {}
  restart(): void {}
  close(): void {}
}

export class JoinedRoom implements RoomState {
  readonly name: string;
  isOpen = false;
  denial: Failure | undefined;
  readonly #host: RoomHost;
  /** A feed has its interest as its key, because it is not shared. */
  readonly #parts = new Map<string | Interest, Part>();
  #isJoined = false;
  /** Why joining (0) and writes (by sequence number) have to wait. */
  readonly #delays = new Map<number, string>();

  constructor(host: RoomHost, name: string) {
    this.#host = host;
    this.name = name;
    this.connectionChanged();
  }

  get isWanted(): boolean {
    return this.#parts.size > 0;
  }

  copyOf(kind: 'events' | 'rows', topic: string): Copy | undefined {
    return this.#parts.get(`${kind}|${topic}`) as Copy | undefined;
  }

  restartCopy({ kind, topic }: CopyName): void {
    this.#parts.get(`${kind}|${topic}`)?.restart();
  }

  /** Also after the interest's want has changed. */
  add(interest: Interest): void {
    const key = keyOf(interest);
    const part = this.#parts.get(key) ?? this.#partFor(interest.want);
    this.#parts.set(key, part);
    part.interests.add(interest);
    part.wanted(interest);
    if (interest.want.kind === 'status') interest.tell(this.#status());
  }

  remove(interest: Interest): void {
    const key = keyOf(interest);
    const part = this.#parts.get(key)!;
    part.interests.delete(interest);
    if (part.interests.size > 0) return part.released();
    this.#parts.delete(key);
    part.close();
  }

  /** What `connectionChanged` would ask of a server now. */
  guesses(): Guess[] {
    const parts = this.denial ? [] : [...this.#parts.values()];
    return [
      { type: 'join', room: this.name },
      ...parts.flatMap((part) => part.nextFollow?.() ?? []),
    ];
  }

  connectionChanged(): void {
    const { server } = this.#host;
    this.#isJoined = false;
    this.#delays.clear();
    server.send({ type: 'join', room: this.name });
    this.#setOpen(server.welcome !== undefined && this.denial === undefined);
  }

  /** Empties the views. To be called while the room is not open. */
  forget(): void {
    for (const part of this.#parts.values()) part.forget();
    this.#setOpen(false);
  }

  /** Sends a front's signal to the server and to the other fronts. */
  signal(name: string, data: string, sender: Interest['front']): void {
    const { server, report } = this.#host;
    const user = this.#host.user();
    if (this.denial !== undefined) return report(this.denial, this.name);
    if (user !== undefined) this.#part<Watch>('watch')?.signal(user, name, data, sender);
    if (!this.isOpen || !isSmall(this.#host, this.name, 'signal', data)) return;
    if (server.bufferedBytes <= SIGNAL_BACKLOG_BYTES)
      return server.send({ type: 'signal', room: this.name, name, data });
    const reason = 'a signal was dropped: the connection is too slow';
    report({ errorName: 'RateLimited', reason }, this.name);
  }

  receive(message: FromServer): void {
    switch (message.type) {
      case 'joined':
        this.#isJoined = true;
        this.#delays.delete(0);
        this.denial = undefined;
        return this.isOpen ? this.#tellStatus() : this.#setOpen(true);
      case 'denied':
        return this.#denied(failureOf(message));
      case 'delayed':
        this.#delays.set(message.sequence ?? 0, `${message.reason} (${message.errorName})`);
        return this.#tellStatus();
      case 'written':
      case 'refused':
        return this.#delays.delete(message.sequence) ? this.#tellStatus() : undefined;
      case 'members':
        return this.isOpen ? this.#part<Watch>('watch')?.changed(message) : undefined;
      case 'signal':
        return this.#part<Watch>('watch')?.signal(message.user, message.name, message.data);
      case 'dropped': {
        const { what, errorName, reason } = message;
        if (what === 'presence' && (errorName === 'RateLimited' || errorName === 'RuleFailed'))
          this.#part<OwnPresence>('presence')?.repeat();
        this.#host.report({ errorName, reason: `a ${what} was dropped: ${reason}` }, this.name);
      }
    }
  }

  #denied(denial: Failure): void {
    this.denial = denial;
    this.#isJoined = this.isOpen = false;
    this.#delays.delete(0);
    if (denial.errorName === 'NotAllowed') this.forget();
    else this.#setOpen(false);
  }

  #setOpen(isOpen: boolean): void {
    this.isOpen = isOpen;
    for (const part of this.#parts.values()) part.restart();
    this.#tellStatus();
  }

  #status(): RoomStatus {
    if (this.denial !== undefined) return { state: 'denied', reason: this.denial.reason };
    const [reason] = this.#delays.values();
    const isOffline = this.#host.server.status.connection === 'offline';
    return { state: isOffline ? 'offline' : this.#isJoined ? 'joined' : 'joining', reason };
  }

  #tellStatus(): void {
    for (const interest of this.#part('status')?.interests ?? []) interest.tell(this.#status());
  }

  #part<P extends Part<Kind> | Watch | OwnPresence = Part>(kind: Kind): P | undefined {
    return this.#parts.get(`${kind}|`) as P | undefined;
  }

  #partFor(want: Want): Part {
    const host = this.#host;
    switch (want.kind) {
      case 'status':
        return new StatusPart(host, this);
      case 'events':
        return new EventCopy(host, this, want);
      case 'rows':
        return newRowCopy(host, this, want);
      case 'search':
        return new RowSearch(host, this, want.topic);
      case 'feed':
        return new Feed(host, this);
      case 'watch':
        return new Watch(host, this);
      case 'presence':
        return new OwnPresence(host, this);
      case 'unread':
        return new UnreadCount(host, this, want.topic, {
          events: () => this.copyOf('events', want.topic)?.stored.records,
          user: () => host.user()?.id,
          onMarker: (isWaiting) => host.keepCounting(this.name, want.topic, isWaiting),
        });
    }
  }
}

const keyOf = (interest: Interest): string | Interest => {
  const { want } = interest;
  return want.kind === 'feed' ? interest : `${want.kind}|${'topic' in want ? want.topic : ''}`;
};
