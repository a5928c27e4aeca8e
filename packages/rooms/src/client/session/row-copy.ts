import { EMPTY_DIGEST, digestTimeOf, toggleRow } from '../../records/digest.ts';
import { LISTED_ROWS_MAX, type FromServer, type MessageOf } from '../../wire/messages.ts';
import type { CopiedRecord } from '../storage/format.ts';
import { Copy } from './copy.ts';
import type { ViewState } from './copy-views.ts';
import type { Follow } from './early-requests.ts';
import type { LendableRows } from './lent-rows.ts';
import type { Answer, Welcome } from './server-link.ts';
import { positionOf } from './stored-copy.ts';
import type { Load, Records, StoredCopy } from './stored-copy.ts';

/** So often in a row the rows are fetched anew because their digest differs from the server's. */
const REFETCHES_MAX = 2;
/**
 * After so many references that it could not resolve, a copy asks for whole rows until its connection ends. One such miss is
 * normal: the server takes a resumed copy to be right until the page has compared its digest.
 */
const MISSES_MAX = 2;

const toggled = (digest: number, row: CopiedRecord | undefined): number =>
  row ? toggleRow(digest, row.offset, digestTimeOf(row)) : digest;

const byOffset = (one: CopiedRecord, other: CopiedRecord): number => one.offset - other.offset;

/** With the row's own time, a view would take the removal for the row. */
const removalOf = (row: CopiedRecord): CopiedRecord => ({
  ...row,
  value: null,
  headers: [],
  timestampMs: Infinity,
});

/** All rows of a room. Records go into a draft, which outlives its connection, and then takes the rows' place. */
export class RowCopy extends Copy<'rows'> {
  #refetches = 0;
  /** The misses on the connection that has begun with `welcome`. */
  #misses: { readonly welcome: Welcome | undefined; readonly count: number } | undefined;

  override nextFollow(differs?: boolean): Follow | undefined {
    const follow = super.nextFollow(differs);
    return follow && { ...follow, references: this.#missCount < MISSES_MAX };
  }

  protected override rowsToLend(): LendableRows {
    return (this.stored.draft ?? this.stored).records;
  }

  /** Makes whole records of those of a frame. Undefined stands for a miss. */
  protected restored(records: (CopiedRecord | undefined)[]): (CopiedRecord | undefined)[] {
    return records;
  }

  protected async read(): Promise<void> {
    await this.stored.readRows();
    this.digest = this.stored.records.scan().reduce(toggled, EMPTY_DIGEST);
  }

  protected stage(arrived: readonly CopiedRecord[], total?: number): void {
    const { records, load } = this.#draft();
    load.total ??= total;
    load.loaded += arrived.length;
    for (const record of arrived) {
      const { key, value, offset, author, sequence = 0 } = record;
      load.ownSequence = Math.max(load.ownSequence, sequence);
      // A repair has rows in front of the position, and ends with a blank record at the new one.
      if (key === null || offset > (load.position?.offset ?? -1))
        load.position = positionOf(record);
      if (key === null) continue;
      if (value === null && author === null) load.deletedAt = offset;
      records.set(key, value ? record : undefined);
    }
  }

  protected commit(): CopiedRecord[] {
    const { stored } = this;
    const { records, load } = this.#draft();
    const changes = records.diff(stored.records);
    this.digest = this.#digestWith(changes);
    this.position = load.position;
    this.ownSequence = Math.max(this.ownSequence, load.ownSequence);
    this.deletedAt = Math.max(this.deletedAt, load.deletedAt);
    [stored.records, stored.draft] = [records, undefined];
    return changes.map(([, row, earlier]) => row ?? removalOf(earlier!)).sort(byOffset);
  }

  protected load(): Load | undefined {
    return this.stored.draft?.load;
  }

  protected last(): undefined {
    return undefined;
  }

  protected override receive(answer: Answer, body: Uint8Array): void {
    if (answer.type === 'records') return this.#resolve(answer, body);
    if ('bounds' in answer) return this.#compare(answer);
    if (answer.type === 'list') return this.#list(answer);
    if (answer.type === 'hide') return this.#hide(answer);
    if (answer.type !== 'live' || answer.isUnchecked) return super.receive(answer, body);
    if (answer.digest === undefined) {
      this.discard();
      const reason = `${this.name.topic} has events, not rows: use \`timeline\``;
      return this.fail({ errorName: 'InvalidRequest', reason });
    }
    if (answer.digest === this.#digestWith(this.#draft().records.diff(this.stored.records)))
      this.#refetches = 0;
    else if (answer.compares || this.#refetches++ < REFETCHES_MAX) {
      this.stop();
      if (!answer.compares) this.discard();
      return this.follow(answer.compares);
    }
    super.receive(answer, body);
  }

  protected caughtUp({ digest, isUnchecked }: MessageOf<FromServer, 'live'>): void {
    if (digest === this.digest || isUnchecked) return;
    const reason = `the rows of ${this.name.topic} differ from the server's, also after fetching them again`;
    this.failure = { errorName: 'CopyDiffers', reason };
  }

  protected viewOf(): ViewState {
    const first = () => ({ records: this.stored.records.scan().sort(byOffset), hasOlder: false });
    return { count: Infinity, isFilled: true, first };
  }

  get #missCount(): number {
    const misses = this.#misses;
    return misses && misses.welcome === this.context.server.welcome ? misses.count : 0;
  }

  /** The copy takes nothing of a frame with a miss, and so goes on as if its connection had been cut in front of it. */
  #resolve(answer: MessageOf<FromServer, 'records'>, body: Uint8Array): void {
    const { lentRows, welcome } = this.context.server;
    const records = this.restored(lentRows.resolve(answer, body));
    if (records.every((it) => it !== undefined)) return super.receive(answer, body, records);
    this.#misses = { welcome, count: this.#missCount + 1 };
    if (this.#misses.count <= MISSES_MAX) this.restart();
    else {
      const reason = `the server refers to rows of ${this.name.topic} that the page lacks`;
      this.fail({ errorName: 'Unavailable', reason });
    }
    lentRows.takeLate(answer, body);
  }

  #draft(): NonNullable<StoredCopy['draft']> {
    const { stored, position } = this;
    return (stored.draft ??= {
      records: stored.records.snapshot(),
      load: { position, ownSequence: 0, deletedAt: -1, loaded: 0 },
    });
  }

  #digestWith(changes: ReturnType<Records['diff']>): number {
    return changes.reduce(
      (digest, [, row, earlier]) => toggled(toggled(digest, row), earlier),
      this.digest ?? EMPTY_DIGEST,
    );
  }

  #list({ id, from }: MessageOf<FromServer, 'list'>): void {
    const { records, draft } = this.stored;
    const digests = [...new Set([...records.scan(), ...(draft?.records.scan() ?? [])])]
      .filter(({ offset }) => offset >= from)
      .sort(byOffset)
      .slice(0, LISTED_ROWS_MAX)
      .flatMap((row) => [row.offset, toggled(EMPTY_DIGEST, row)]);
    // While a copy is replaced, views still show the rows that it has dropped.
    const isListed = this.phase !== 'replacing' || this.showAdopted();
    this.context.server.send({ type: 'digests', id, digests, isListed });
  }

  #hide({ offsets }: MessageOf<FromServer, 'hide'>): void {
    const hidden = new Set(offsets);
    const removeFrom = (records: Records | undefined): CopiedRecord[] => {
      const rows = records?.scan().filter(({ offset }) => hidden.has(offset)) ?? [];
      for (const { key } of rows) records!.set(key!, undefined);
      return rows;
    };
    const shown = removeFrom(this.stored.records);
    this.digest = shown.reduce(toggled, this.digest ?? EMPTY_DIGEST);
    this.takeBack([...shown, ...removeFrom(this.stored.draft?.records)]);
    this.noteGaps();
    this.save();
    this.tell(shown.map(removalOf).sort(byOffset));
  }

  #compare({ type, id, bounds }: MessageOf<FromServer, 'compare' | 'drop'>): void {
    const { records } = this.#draft();
    const rows = records.scan().sort(byOffset);
    let [at, digest] = [0, EMPTY_DIGEST];
    const digests = bounds.map((bound, index) => {
      for (let row; (row = rows[at]) && row.offset < bound; at++) {
        digest = toggled(digest, row);
        if (type === 'drop' && index % 2) records.set(row.key!, undefined);
      }
      return digest;
    });
    if (type === 'compare') this.context.server.send({ type: 'digests', id, digests });
  }
}

let Subclass: typeof RowCopy | undefined;

/** Copies share stored rows only in an app with queries. So offering-copy.ts comes with these, and other pages do not download it. */
export function withRowCopy<T>(subclass: typeof RowCopy, user: T): T {
  Subclass = subclass;
  return user;
}

export const newRowCopy = (...parts: ConstructorParameters<typeof RowCopy>): RowCopy =>
  new (Subclass ?? RowCopy)(...parts);
