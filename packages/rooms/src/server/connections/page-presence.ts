/** A page's own presence and signals. */
import { utf8Encode } from '@odradek/protocol/core';
import { problemOfJson } from '../../records/json.ts';
import { InvalidFrame } from '../../wire/frames.ts';
import type { FromPage, FromServer, MessageOf } from '../../wire/messages.ts';
import { costOf } from '../presence/news.ts';
import type { OnUnsent } from '../presence/presence.ts';
import { whyRefused } from '../users/rule-evaluator.ts';
import type { Membership } from './membership.ts';
import type { Page } from './page.ts';
import type { SavedPresence } from './saved-page.ts';

/** Of the page's own signals that wait for a rule. */
const UNDECIDED_MAX = 128;
export const TOO_MANY_SIGNALS = 'you send more signals a second than the app allows';
const NOT_PASSED_ON =
  'pages at other servers do not get it, because the cluster does not take so large a message';

type Dropped = Exclude<MessageOf<FromServer, 'dropped'>, { what: 'load' }>;

/** Tells the page, and charges it, so that what is dropped is not free. */
export function drop(
  page: Page,
  room: string,
  what: Dropped['what'],
  errorName: Dropped['errorName'],
  reason: string,
): void {
  page.allowance.take('requestsPerSecond');
  page.services.refusals.note(page.account.id, { action: what, room, errorName, reason });
  page.output.send({ type: 'dropped', room, what, errorName, reason });
}

export class PagePresence {
  /** Changed only by `setHidden`. */
  isHidden = false;
  readonly #page: Page;
  /** What the page wants to show, by room. */
  readonly #states = new Map<string, { readonly membership: Membership; readonly state: string }>();
  readonly #deciding = new Map<string, Promise<void>>();
  #undecided = 0;
  #onUnsent: OnUnsent | undefined;

  constructor(page: Page) {
    this.#page = page;
  }

  get isShown(): boolean {
    return this.#states.size > 0;
  }

  get isBusy(): boolean {
    return this.#undecided > 0;
  }

  save(room: string): SavedPresence {
    const state = this.#states.get(room)?.state;
    return state === undefined ? {} : { state };
  }

  resumeState(membership: Membership, state: string): void {
    this.#setState(membership, state);
    this.#show(membership.room);
  }

  /** Hides the page from others while it does not answer. */
  setHidden(isHidden: boolean): void {
    if (isHidden === this.isHidden) return;
    this.isHidden = isHidden;
    for (const room of this.#states.keys()) this.#show(room);
  }

  /** To be called when the state of a membership has changed. */
  update({ room, state }: Membership): void {
    if (state !== 'granted') this.#clearState(room);
    this.#show(room);
  }

  set({ room, state }: MessageOf<FromPage, 'presence'>, membership: Membership | undefined): void {
    if (!membership?.acceptsRequests) {
      if (state !== null)
        drop(this.#page, room, 'presence', 'NotAllowed', 'the room is not joined');
    } else if (state === null) this.#clearState(room);
    else if (this.#fits(room, 'presence', state)) this.#setState(membership, state);
    this.#show(room);
  }

  #setState(membership: Membership, state: string): void {
    this.#clearState(membership.room);
    this.#states.set(membership.room, { membership, state });
    this.#page.account.heldBytes += costOf(state);
  }

  #clearState(room: string): void {
    const state = this.#states.get(room)?.state;
    if (this.#states.delete(room)) this.#page.account.heldBytes -= costOf(state!);
  }

  signal(message: MessageOf<FromPage, 'signal'>, membership: Membership | undefined): void {
    const { room } = message;
    const { allowance, account } = this.#page;
    if (!membership?.acceptsRequests)
      return drop(this.#page, room, 'signal', 'NotAllowed', 'the room is not joined');
    if (allowance.waitMs('signalsPerSecond') > 0 || this.#undecided >= UNDECIDED_MAX)
      return drop(this.#page, room, 'signal', 'RateLimited', TOO_MANY_SIGNALS);
    allowance.take('signalsPerSecond');
    if (!this.#fits(room, 'signal', message.data)) return;
    this.#undecided++;
    account.heldBytes += costOf(message.data);
    const decided = (this.#deciding.get(room) ?? Promise.resolve())
      .then(() => this.#decideSignal(message, membership))
      .catch(() => drop(this.#page, room, 'signal', 'RuleFailed', 'a rule of the app has failed'))
      .finally(() => {
        this.#undecided--;
        account.heldBytes -= costOf(message.data);
        if (this.#deciding.get(room) === decided) this.#deciding.delete(room);
      });
    this.#deciding.set(room, decided);
  }

  async #decideSignal(
    { room, name, data }: MessageOf<FromPage, 'signal'>,
    membership: Membership,
  ): Promise<void> {
    const { services, changes, memberId, publicUser } = this.#page;
    if (
      !(await changes.until(
        () => membership.state !== 'checking',
        services.app.limits.ruleTimeoutMs,
      ))
    )
      throw new Error('the read rule has not answered');
    const { signals = false, params = {} } =
      (membership.wasGranted && services.app.rulesOf(room)) || {};
    const user = await this.#page.user();
    const usualReason = 'you may not send this signal';
    let reason = signals ? undefined : usualReason;
    if (typeof signals !== 'boolean')
      reason = await whyRefused(
        { services, who: user.id },
        {
          ...{ kind: 'signal', rule: signals, user, room, usualReason },
          subject: { room, params, name, data: JSON.parse(data) },
        },
      );
    if (reason !== undefined) drop(this.#page, room, 'signal', 'NotAllowed', reason);
    else
      services.presence.signal(
        {
          type: 'signal',
          room,
          member: memberId,
          user: publicUser,
          name,
          data,
        },
        this.#reporter(),
      );
  }

  #reporter(): OnUnsent {
    return (this.#onUnsent ??= (room, what) =>
      drop(this.#page, room, what, 'TooLarge', NOT_PASSED_ON));
  }

  #show(room: string): void {
    const { services, memberId, publicUser } = this.#page;
    const wanted = this.isHidden ? undefined : this.#states.get(room);
    if (wanted === undefined) return services.presence.set(room, memberId, null);
    if (wanted.membership.state !== 'granted' && wanted.membership.state !== 'dormant') return;
    if (services.app.rulesOf(room)!.presence)
      return services.presence.set(
        room,
        memberId,
        {
          id: memberId,
          user: publicUser,
          state: wanted.state,
        },
        this.#reporter(),
      );
    this.#clearState(room);
    drop(this.#page, room, 'presence', 'NotAllowed', 'the app has no presence in this room');
  }

  /** Throws `InvalidFrame` if the text is not JSON. */
  #fits(room: string, what: Dropped['what'], json: string): boolean {
    const { services, account } = this.#page;
    const { signalBytes, jsonDepth } = services.app.limits;
    const bytes = json.length > signalBytes ? undefined : utf8Encode(json);
    const before = what === 'presence' ? this.#states.get(room)?.state : undefined;
    const problem =
      bytes === undefined || bytes.length > signalBytes
        ? `a ${what} may have ${signalBytes} bytes`
        : (problemOfJson(bytes, jsonDepth) ??
          account.whyFull(costOf(json) - (before === undefined ? 0 : costOf(before))));
    if (problem !== undefined) {
      drop(this.#page, room, what, 'TooLarge', problem);
      return false;
    }
    try {
      JSON.parse(json);
      return true;
    } catch (cause) {
      throw new InvalidFrame(`a ${what} is not JSON`, { cause });
    }
  }
}
