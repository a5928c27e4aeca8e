/** Answers what a page asks about its stored copies and its earlier writes. The room need not be joined. */
import { problemOfRoom } from '../../records/keys.ts';
import type { FromPage, FromServer, MessageOf } from '../../wire/messages.ts';
import { verify } from '../log/history.ts';
import { COSTS } from '../users/accounts.ts';
import { Asker, RuleLate } from '../users/asker.ts';
import type { Membership } from './membership.ts';
import type { Page } from './page.ts';
import { failRequest } from '../readers/fail-request.ts';
import { noSuchTopic } from '../admission/validate-form.ts';

const CHECKS_MAX = 64;
/** So many receipts cost as much as a request, and each needs so much memory. */
const RECEIPTS_PER_REQUEST = 10;
const RECEIPT_BYTES = 100;

type Check = MessageOf<FromPage, 'check' | 'verify'>;

export class PageChecks {
  readonly #page: Page;
  /** One for each open check. Undefined while there is none. */
  #askers: Set<Asker> | undefined;

  constructor(page: Page) {
    this.#page = page;
  }

  get isBusy(): boolean {
    return this.#askers !== undefined;
  }

  /** Never rejects. */
  async serve(check: Check, membership: Membership | undefined): Promise<void> {
    const { services, output, account, allowance } = this.#page;
    const fail = (reason: string): void => failRequest(this.#page, check, 'Unavailable', reason);
    const receipts = check.type === 'verify' ? check.receipts.length : 0;
    const bytes = COSTS.request + RECEIPT_BYTES * receipts;
    // A user's writes wait for this, so one check is served even if the account is full.
    if (this.#askers && (this.#askers.size >= CHECKS_MAX || account.whyFull(bytes) !== undefined))
      return fail('too many checks wait');
    allowance.take('requestsPerSecond', Math.floor(receipts / RECEIPTS_PER_REQUEST));
    const asker = new Asker(services, account.id, () => {});
    const askers = (this.#askers ??= new Set()).add(asker);
    account.heldBytes += bytes;
    try {
      // The room's writes wait for the answer, so it is given for the topics of other versions, too.
      const { app, otherTopics } = services;
      if (!app.topics.has(check.topic) && !(await otherTopics.followAll()).includes(check.topic))
        return failRequest(this.#page, check, 'UnknownTopic', noSuchTopic(check.topic));
      output.send(await this.#answer(check, await this.#mayRead(check.room, membership, asker)));
    } catch {
      fail('the server cannot check the room now');
    } finally {
      account.heldBytes -= bytes;
      if (askers.delete(asker) && askers.size === 0) this.#askers = undefined;
    }
  }

  close(): void {
    for (const asker of this.#askers ?? []) asker.forget();
  }

  async #mayRead(room: string, membership: Membership | undefined, asker: Asker): Promise<boolean> {
    const { changes } = this.#page;
    if (problemOfRoom(room) !== undefined) return false;
    await changes.until(() => membership?.state !== 'checking');
    for (;;)
      try {
        const asked = membership
          ? membership.whyUnreadable(asker)
          : asker.whyUnreadable(this.#page, room);
        return (await asked) === undefined;
      } catch (error) {
        if (!(error instanceof RuleLate)) throw error;
      }
  }

  async #answer(check: Check, mayRead: boolean): Promise<FromServer> {
    const { services, output, account } = this.#page;
    const { id, room, topic } = check;
    if (check.type === 'verify') {
      if (!mayRead) return { type: 'verified', id, lost: 0, voidUpToMs: Number.MAX_SAFE_INTEGER };
      const claim = {
        room,
        topic,
        writer: output.writer!,
        author: account.id,
        receipts: check.receipts,
      };
      return { type: 'verified', id, ...(await verify(services.logs, claim)) };
    }
    if (!mayRead) return { type: 'checked', id, verdict: 'denied' };
    const { partition } = services.logs.of(topic, room);
    const { deletedAt, erasedAt, changedAt, digest } = await partition.ask(({ rooms }) =>
      rooms.get(room),
    );
    const isOutdated = Math.max(deletedAt, erasedAt) > check.after.offset;
    const verdict = isOutdated ? 'deleted' : 'valid';
    return {
      type: 'checked',
      id,
      verdict,
      changedAt,
      digest: partition.hasRows ? digest : undefined,
    };
  }
}
