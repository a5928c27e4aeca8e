/**
 * Notices that two logs use one store of files, as when staging or an empty cluster has the bucket of production. To each log the
 * files of the other look unused. So each leaves a *claim* in the store: an object with the deployment's id in its key.
 *
 * A copy of a log starts with the id of the original. It takes a new id when it learns that it was restored, or that the claim
 * has been renewed more often than its log says (docs/internals/files.md#claims).
 */
import { bytesToHex } from '@noble/hashes/utils.js';
import type { BlobStore } from '@odradek/ports';
import { utf8Decode, utf8Encode } from '@odradek/protocol/utf8';
import { identityOf } from '../../log/lineage.ts';
import type { Services } from '../../services.ts';
import type { StoreClaim } from '../api.ts';
import { isFull } from '../contents/errors.ts';

/** A room of the state topic that no page can name. It has a `Claimant` for each identity of the app. */
const CLAIMANTS = '\u0000claimants';
const ID_BYTES = 12;
const DIGITS_MAX = 15;

const MANUAL = 'docs/reference/files.md#two-copies-of-an-app-with-one-store';
const WARNINGS = {
  first: `another copy of this app has used the same store of files, so no unused file is removed: give that copy a store of its own, and then delete its claims from this store (${MANUAL})`,
  later: `this deployment removes no files, because another copy of the app has claimed the store of files and may need them. If that copy is still in use, give this one a store of its own. If this one has replaced it, as after a restore, delete these claims from the store (${MANUAL})`,
};

interface Claimant {
  readonly id: string;
  /** The log gets each number before the store does. So only another log can have put a higher one into the store. */
  readonly renewals: number;
  /** When it took this id, or 0 if that is the app's identity. */
  readonly sinceMs: number;
}

export class StoreClaims {
  readonly #services: Services;
  readonly #blobs: BlobStore;
  readonly #restoredMs: number;
  readonly #prefix: string;
  #reported: StoreClaim | undefined;

  constructor(services: Services, blobs: BlobStore, restoredMs: number = 0) {
    this.#services = services;
    this.#blobs = blobs;
    this.#restoredMs = restoredMs;
    this.#prefix = `_claims/app-${services.app.name}/`;
  }

  get isRestored(): boolean {
    return this.#restoredMs > 0;
  }

  /** To be called before bytes are removed. It warns of other copies each time. */
  check(): Promise<StoreClaim> {
    return this.#claim('check');
  }

  /** Afterwards, each earlier copy of the log can tell that it is a copy. */
  async renew(): Promise<void> {
    await this.#claim('renewal').catch((error: unknown) => {
      const { logs, warnings } = this.#services;
      if (logs.state.partition.changes.isClosed) throw error;
      const reason = isFull(error) ? 'is full' : 'cannot be claimed now';
      warnings.warn(`the store of files ${reason}`, { error });
    });
  }

  async #claim(purpose: 'check' | 'renewal'): Promise<StoreClaim> {
    const { id, renewals } = await this.#claimant(purpose);
    const own = this.#prefix + id;
    const keys: string[] = [];
    for await (const { key } of this.#blobs.list(this.#prefix)) keys.push(key);
    const others = keys.filter((key) => !key.startsWith(own));
    const rank = others.length === 0 || keys.includes(`${own}-first`) ? 'first' : 'later';
    const claim = others.length === 0 ? 'only' : rank;
    if (claim !== 'only' && (purpose === 'check' || claim !== this.#reported))
      this.#services.warnings.warn(WARNINGS[claim], { claims: others.slice(0, 10).join(' ') });
    this.#reported = claim;
    if (purpose === 'renewal' || !keys.includes(`${own}-${rank}`))
      await this.#blobs
        .put(`${own}-${rank}`, [utf8Encode(String(renewals))])
        .catch((error: unknown) => {
          if (purpose === 'renewal' || !isFull(error)) throw error;
          // A full store has to get rid of files, and may still take an empty object.
          return this.#blobs.put(`${own}-${rank}`, []);
        });
    return claim;
  }

  /** Brings the log's row up to date. It judges the row after it has read the store, because other servers renew the claim, too. */
  async #claimant(purpose: 'check' | 'renewal'): Promise<Claimant> {
    const { app, logs, clock, random } = this.#services;
    const { partition } = logs.state;
    const identity = identityOf(logs.lineage, app.environment, clock.wallTimeMs()).id;
    const parse = (text: string | null | undefined): Claimant =>
      text ? (JSON.parse(text) as Claimant) : { id: identity, renewals: 0, sinceMs: 0 };
    const row = await partition.whenSynced(() => partition.row(CLAIMANTS, identity));
    let claimant = parse(row?.value && utf8Decode(row.value));
    const { id } = claimant;
    const inStore = await this.#renewalsOf(id);
    const next = (known: Claimant): Claimant => {
      if (known.sinceMs < this.#restoredMs || (known.id === id && known.renewals < inStore)) {
        const sinceMs = Math.max(Math.ceil(clock.wallTimeMs()), this.#restoredMs);
        return { id: bytesToHex(random.bytes(ID_BYTES)), renewals: 0, sinceMs };
      }
      // A log that went on counting while it cannot write to the store would overtake the original.
      const isDue = purpose === 'renewal' && known.id === id && known.renewals === inStore;
      return isDue ? { ...known, renewals: inStore + 1 } : known;
    };
    if (next(claimant) === claimant) return claimant;
    await logs.changeState(CLAIMANTS, identity, (stored) => {
      claimant = next(parse(stored));
      return JSON.stringify(claimant);
    });
    return claimant;
  }

  async #renewalsOf(id: string): Promise<number> {
    for (const rank of ['first', 'later']) {
      const key = `${this.#prefix}${id}-${rank}`;
      const chunks = await this.#blobs.get(key);
      if (chunks === undefined) continue;
      let text = '';
      for await (const chunk of chunks) {
        text += utf8Decode(chunk);
        if (text.length > DIGITS_MAX || /\D/.test(text))
          throw new Error(`the claim ${key} in the store of files is damaged (${MANUAL})`);
      }
      return Number(text);
    }
    return 0;
  }
}
