/**
 * A copy of rows that is new on this device may need rows that other copies have stored. It *offers* these in its first `follow`,
 * and the server then sends references in their place (wire/references.ts).
 *
 * The session reads the candidates (offer-candidates.ts). It has no schema, so a front picks those that the window will probably
 * have. A wrong pick costs a few bytes, and never a wrong row: the server decides what the answer has, and the page checks it.
 */
import { messageOf } from '@odradek/client/client-errors';
import type { FromServer, MessageOf } from '../../wire/messages.ts';
import { OFFERED_ROWS_MAX, OFFER_CHARACTERS, offerOf } from '../../wire/references.ts';
import type { CopiedRecord } from '../storage/format.ts';
import { OrderedMap } from '../store/ordered-map.ts';
import type { Follow } from './early-requests.ts';
import type { LendableRows } from './lent-rows.ts';
import { readCandidates, type Candidates } from './offer-candidates.ts';
import type { Interest } from './part.ts';
import { takesPatches, withWholeSummaries } from './patched-summaries.ts';
import { RowCopy } from './row-copy.ts';
import type { Records } from './stored-copy.ts';

/** A `follow` waits no longer than this for a slow storage or a frozen tab. */
const WAIT_MS_MAX = 100;
/** A reference to a smaller row saves too little to pay for its offer. */
const VALUE_BYTES_MIN = 2 * OFFER_CHARACTERS;

/**
 * - reading: the storage is asked for candidates.
 * - picking: a front chooses among them.
 * - ready: the next `follow` names the rows.
 * - made: the server may refer to the rows, until the copy is live.
 */
type Offer =
  | { readonly phase: 'reading' }
  | { readonly phase: 'picking'; readonly candidates: Candidates }
  | { readonly phase: 'ready' | 'made'; readonly rows: Records };

export class OfferingCopy extends RowCopy {
  #offer: Offer | undefined;

  override wanted(interest: Interest<'rows'>): void {
    const { picked } = interest.want;
    if (picked === undefined) super.wanted(interest);
    else if (this.#offer?.phase === 'picking') this.#prepare(this.#offer.candidates, picked);
  }

  override nextFollow(differs?: boolean): Follow | undefined {
    const offer = this.#offer;
    let follow = this.#isWaiting ? undefined : super.nextFollow(differs);
    if (follow?.references && takesPatches(this.name.topic)) follow = { ...follow, patches: true };
    if (follow === undefined || offer?.phase !== 'ready') return follow;
    return { ...follow, offer: offerOf(offer.rows.scan()) };
  }

  override close(): void {
    // References to the offered rows may be on their way, so the cancelled request has to lend them, too.
    super.close();
    this.#offer = undefined;
  }

  protected override async read(): Promise<void> {
    if (!this.context.cache.heads.has(this.key)) void this.#findRows();
    await super.read();
  }

  protected override follow(differs?: boolean): void {
    if (this.#isWaiting) {
      this.phase = 'replacing';
      return this.retry.set(WAIT_MS_MAX, () => this.#endWait(undefined));
    }
    super.follow(differs);
    // A further `follow` may be due to a wrong reference, and must not cause that again.
    if (this.#offer?.phase === 'ready') this.#offer = { ...this.#offer, phase: 'made' };
  }

  protected override rowsToLend(): LendableRows {
    const own = super.rowsToLend();
    if (this.#offer?.phase !== 'made') return own;
    const offered = this.#offer.rows;
    return {
      get: (key) => own.get(key) ?? offered.get(key),
      snapshot() {
        const all = own.snapshot();
        for (const row of offered.scan()) all.set(row.key!, own.get(row.key!) ?? row);
        return all;
      },
    };
  }

  protected override restored(records: (CopiedRecord | undefined)[]): (CopiedRecord | undefined)[] {
    return withWholeSummaries(records, super.rowsToLend());
  }

  protected override caughtUp(live: MessageOf<FromServer, 'live'>): void {
    this.#offer = undefined;
    super.caughtUp(live);
  }

  get #isWaiting(): boolean {
    return this.#offer?.phase === 'reading' || this.#offer?.phase === 'picking';
  }

  async #findRows(): Promise<void> {
    const interests = [...this.interests];
    // Preloaded rows do not travel anyway.
    if (interests.some(({ want }) => want.seed)) return;
    const picker = interests.find(({ want }) => want.picks);
    const reading = readCandidates(this.context.cache, this.name, picker?.want.picks);
    if (reading === undefined) return;
    this.#offer = { phase: 'reading' };
    const candidates = await reading.catch((error: unknown): Candidates => {
      const reason = `the stored rows of ${this.name.topic} cannot be read: ${messageOf(error)}`;
      if (this.#isWaiting)
        this.context.report({ errorName: 'StorageFailed', reason }, this.name.room);
      return new Map();
    });
    if (!this.#isWaiting) return;
    if (picker === undefined || candidates.size === 0)
      return this.#prepare(candidates, candidates.keys());
    this.#offer = { phase: 'picking', candidates };
    picker.tell({
      ...{ isReady: false, failure: undefined, count: 0, fill: 'loading' },
      candidates: [...candidates.values()].map(({ row }) => row),
    });
  }

  #prepare(candidates: Candidates, keys: Iterable<string>): void {
    const rows: Records = new OrderedMap();
    for (const key of keys) {
      const { row, isLent } = candidates.get(key)!;
      if (isLent || row.value!.length < VALUE_BYTES_MIN) continue;
      rows.set(key, row);
      if (rows.size >= OFFERED_ROWS_MAX) break;
    }
    this.#endWait(rows.size > 0 ? { phase: 'ready', rows } : undefined);
  }

  #endWait(offer: Offer | undefined): void {
    this.#offer = offer;
    if (this.room.isOpen) this.restart();
  }
}
