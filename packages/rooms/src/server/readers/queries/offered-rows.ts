/**
 * The stored rows that a page has offered in a `follow` (wire/references.ts). Only an answer that is about to send a row asks
 * here, so an offer finds out nothing about rows that the answer lacks, or about other forms of them.
 */
import { encodeRecord } from '../../../wire/records.ts';
import { offerOf, offeredIn, referenceTo } from '../../../wire/references.ts';
import type { LogRecord } from '../../log/log-record.ts';
import { COSTS, type Account } from '../../users/accounts.ts';
import type { SentRecord } from '../recipient.ts';

export class OfferedRows {
  readonly #account: Account;
  readonly #id: number;
  /** The short digests that no row has had yet. Each is charged to the account. */
  readonly #digests: Set<string>;

  /** Undefined if the user has no memory left for the offer. The page then gets whole rows. */
  static take(account: Account, id: number, offer: string): OfferedRows | undefined {
    const digests = new Set(offeredIn(offer));
    const isAffordable = account.whyFull(COSTS.offeredRow * digests.size) === undefined;
    return isAffordable ? new OfferedRows(account, id, digests) : undefined;
  }

  private constructor(account: Account, id: number, digests: Set<string>) {
    this.#account = account;
    this.#id = id;
    this.#digests = digests;
    account.heldBytes += COSTS.offeredRow * digests.size;
  }

  /** Undefined unless the page has offered this version of a row, in the form in which it is shown. */
  referenceTo(row: LogRecord): SentRecord | undefined {
    if (row.value === null || row.offset < 0 || this.#digests.size === 0) return undefined;
    if (!this.#digests.delete(offerOf([row]))) return undefined;
    this.#account.heldBytes -= COSTS.offeredRow;
    const { offset, writer, sequence } = row;
    return { offset, writer, sequence, encoded: encodeRecord(referenceTo(row, this.#id)) };
  }

  release(): void {
    this.#account.heldBytes -= COSTS.offeredRow * this.#digests.size;
    this.#digests.clear();
  }
}
