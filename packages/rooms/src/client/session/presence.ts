/** Who is in a room, and how this browser appears there. */
import { utf8Length } from '@odradek/protocol/utf8';
import type { FromServer, MemberState, MessageOf, PublicUser } from '../../wire/messages.ts';
import type { Update } from '../link.ts';
import { Part } from './part.ts';
import type { Context, Interest } from './part.ts';

/** A presence changes at most this often. The last state always arrives. */
const COALESCE_MS = 50;
const RETRY_MS = 1_000;

export class Watch extends Part<'watch'> {
  readonly #members = new Map<string, MemberState>();
  #isOn = false;

  wanted(interest: Interest<'watch'>): void {
    if (!this.#isOn) return this.restart();
    interest.tell(this.#update(true, [...this.#members.values()], []));
  }

  restart(): void {
    this.#isOn = this.room.isOpen;
    if (this.#isOn) this.context.server.send({ type: 'watch', room: this.room.name, isOn: true });
    this.changed({ isFirst: true, set: [], left: [] });
  }

  close(): void {
    if (this.#isOn) this.context.server.send({ type: 'watch', room: this.room.name, isOn: false });
  }

  changed({
    isFirst = false,
    set,
    left,
  }: Omit<MessageOf<FromServer, 'members'>, 'type' | 'room'>): void {
    if (isFirst) this.#members.clear();
    for (const member of set) this.#members.set(member.id, member);
    for (const id of left) this.#members.delete(id);
    for (const interest of this.interests) interest.tell(this.#update(isFirst, set, left));
  }

  signal(user: PublicUser, name: string, data: string, sender?: Interest['front']): void {
    for (const interest of this.interests)
      if (interest.front !== sender) interest.tell({ type: 'signal', user, name, data });
  }

  #update(isFirst: boolean, set: readonly MemberState[], left: readonly string[]): Update<'watch'> {
    return { type: 'members', isFirst, self: this.context.server.welcome?.member, set, left };
  }
}

/** One member for all fronts, with the state that was set last. */
export class OwnPresence extends Part<'presence'> {
  /** Undefined if it is not known what the server has. */
  #sent: string | null | undefined = null;
  #nextAtMs = 0;

  /** Goes by the clock, because the timers of a hidden tab fire once a second, and it may serve a visible one. */
  wanted(): void {
    if (!this.retry.isSet || this.context.clock.monotonicMs() >= this.#nextAtMs) this.#send();
  }

  override released(): void {
    this.wanted();
  }

  restart(): void {
    this.#sent = null;
    this.retry.clear();
    this.#send();
  }

  /** The server has dropped a state that it may accept later. */
  repeat(): void {
    this.#sent = undefined;
    this.#pause(RETRY_MS);
  }

  close(): void {
    this.retry.clear();
    if (this.#sent !== null && this.room.isOpen)
      this.context.server.send({ type: 'presence', room: this.room.name, state: null });
  }

  #send(): void {
    const { state } = Array.from(this.interests, ({ want }) => want).reduce((latest, want) =>
      want.atMs >= latest.atMs ? want : latest,
    );
    if (!this.room.isOpen || state === this.#sent) return;
    this.#sent = state;
    if (isSmall(this.context, this.room.name, 'presence', state))
      this.context.server.send({ type: 'presence', room: this.room.name, state });
    this.#pause(COALESCE_MS);
  }

  #pause(delayMs: number): void {
    this.#nextAtMs = this.context.clock.monotonicMs() + delayMs;
    this.retry.set(delayMs, () => this.#send());
  }
}

/** The server would close the connection at a message that is far too large. */
export function isSmall(context: Context, room: string, what: string, json: string): boolean {
  const [bytes, { signalBytes }] = [utf8Length(json), context.server.welcome!.limits];
  if (bytes <= signalBytes) return true;
  const reason = `a ${what} was dropped: it has ${bytes} bytes, and the server accepts ${signalBytes}`;
  context.report({ errorName: 'TooLarge', reason }, room);
  return false;
}
