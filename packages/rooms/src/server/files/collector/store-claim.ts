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
import { stateTopicOf } from '../../log/create-topics.ts';
import { identityOf } from '../../log/lineage.ts';
import { askRestoredMs } from '../../log/restore-time.ts';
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
  /** When it took this id, or first claimed this store. Only a later restore makes the log a copy. */
  readonly sinceMs: number;
  /** The next renewal removes it. `released`: a server has stopped in order. `asked`: a server on probation waits for a renewal. */
  readonly mark?: 'released' | 'asked' | undefined;
}

/** The log's row, the number in the store's claim, and the time of the broker's restore or 0. */
interface Reading {
  readonly row: Claimant;
  readonly inStore: number;
  readonly restoredMs: number;
}

const parse = (identity: string, text: string | null | undefined): Claimant =>
  text ? (JSON.parse(text) as Claimant) : { id: identity, renewals: 0, sinceMs: 0 };

const isCopy = (known: Claimant, { row, inStore, restoredMs }: Reading): boolean =>
  known.sinceMs < restoredMs || (known.id === row.id && known.renewals < inStore);

export class StoreClaims {
  readonly #services: Services;
  readonly #blobs: BlobStore;
  readonly #isShared: boolean;
  readonly #prefix: string;
  #reported: StoreClaim | undefined;

  constructor(services: Services, blobs: BlobStore, isShared: boolean) {
    this.#services = services;
    this.#blobs = blobs;
    this.#isShared = isShared;
    this.#prefix = `_claims/app-${services.app.name}/`;
  }

  /** To be called before bytes are removed. It warns of other copies each time. */
  async check(): Promise<StoreClaim> {
    const claimant = await this.#update(await this.#read(), (known) => known);
    return this.#claim(claimant, 'check');
  }

  /** Afterwards, each earlier copy of the log can tell that it is a copy. */
  async renew(mark?: 'released'): Promise<void> {
    const reading = await this.#read();
    const { row, inStore } = reading;
    // A log that went on counting while it cannot write to the store would overtake the original.
    if (row.renewals > inStore && !isCopy(row, reading)) await this.#claim(row, 'renewal');
    const nowMs = Math.ceil(this.#services.clock.wallTimeMs());
    const claimant = await this.#update(reading, (known) => {
      const isDue = known.id === row.id && known.renewals === row.renewals;
      // Only some brokers of a cluster may tell of a restore that came before the first claim.
      const sinceMs = inStore === 0 ? Math.max(known.sinceMs, nowMs) : known.sinceMs;
      return { id: known.id, renewals: known.renewals + (isDue ? 1 : 0), sinceMs, mark };
    });
    await this.#claim(claimant, 'renewal');
  }

  /** Whether a server with another copy of this log may hold this log's claim, although nothing shows that yet. */
  async mayBeHeldElsewhere(): Promise<boolean> {
    const reading = await this.#read();
    const { row, inStore } = reading;
    return inStore > 0 && row.mark !== 'released' && !isCopy(row, reading);
  }

  /** Asks the other servers of this log for a renewal. */
  ask(): Promise<void> {
    const identity = this.#identity();
    return this.#services.logs.changeState(CLAIMANTS, identity, (stored) => {
      const known = parse(identity, stored);
      return known.mark ? undefined : JSON.stringify({ ...known, mark: 'asked' });
    });
  }

  async mark(): Promise<Claimant['mark']> {
    return (await this.#row()).mark;
  }

  /** Calls `onChange` whenever a server of this log has written the row. */
  listen(onChange: () => void): void {
    this.#services.logs.state.partition.listen(CLAIMANTS, { onRecord: onChange });
  }

  async #claim({ id, renewals }: Claimant, purpose: 'check' | 'renewal'): Promise<StoreClaim> {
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

  /** A copy takes a new id before `change` gets the row. */
  async #update(reading: Reading, change: (known: Claimant) => Claimant): Promise<Claimant> {
    const { logs, clock, random } = this.#services;
    const identity = this.#identity();
    let claimant = reading.row;
    if (!isCopy(claimant, reading) && change(claimant) === claimant) return claimant;
    const newClaimant = (): Claimant => ({
      id: bytesToHex(random.bytes(ID_BYTES)),
      renewals: 1,
      sinceMs: Math.max(Math.ceil(clock.wallTimeMs()), reading.restoredMs),
    });
    await logs.changeState(CLAIMANTS, identity, (stored) => {
      const known = parse(identity, stored);
      claimant = change(isCopy(known, reading) ? newClaimant() : known);
      return JSON.stringify(claimant);
    });
    return claimant;
  }

  async #read(): Promise<Reading> {
    const restoredMs = this.#isShared ? await this.#restoredMs() : 0;
    const { id } = await this.#row();
    const inStore = await this.#renewalsOf(id);
    // Another server of this log may have renewed the claim meanwhile, so the row is judged as it is after the store was read.
    const row = await this.#row();
    return { row, inStore: row.id === id ? inStore : 0, restoredMs };
  }

  async #row(): Promise<Claimant> {
    const { partition } = this.#services.logs.state;
    const identity = this.#identity();
    const row = await partition.whenSynced(() => partition.row(CLAIMANTS, identity));
    return parse(identity, row?.value && utf8Decode(row.value));
  }

  #identity(): string {
    const { app, logs, clock } = this.#services;
    return identityOf(logs.lineage, app.environment, clock.wallTimeMs()).id;
  }

  #restoredMs(): Promise<number> {
    const { app, cluster } = this.#services;
    return askRestoredMs(cluster, stateTopicOf(app.name));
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
