import { EMPTY_DIGEST, toggleRow } from '../../records/digest.ts';
import type { FromServer, MessageOf } from '../../wire/messages.ts';
import type { CopiedRecord } from '../storage/format.ts';
import { Copy } from './copy.ts';
import type { Answer } from './server-link.ts';
import type { Edit } from './cache.ts';

/** So often in a row the rows are fetched anew because their digest differs from the server's. */
const REFETCHES_MAX = 2;

const toggled = (digest: number, row: CopiedRecord | undefined): number =>
  row?.value ? toggleRow(digest, row.offset, row.timestampMs) : digest;

/** All rows of a room. */
export class RowCopy extends Copy<'rows'> {
  #rows = new Map<string, CopiedRecord>();
  #digest = EMPTY_DIGEST;
  #refetches = 0;

  protected all(): Edit[] {
    return [...this.#rows];
  }

  protected add(records: readonly CopiedRecord[]): Edit[] {
    const edits: Edit[] = [];
    for (const record of records) {
      if (record.key === null) continue;
      const before = this.#rows.get(record.key);
      const row = record.value === null ? undefined : record;
      if (before !== undefined) this.#toggle(before, -1);
      if (row === undefined && record.author === null) this.deletedAt = record.offset;
      if (row === undefined) this.#rows.delete(record.key);
      else {
        this.#rows.set(record.key, row);
        this.#toggle(row, 1);
      }
      edits.push([record.key, row]);
    }
    return edits;
  }

  protected clear(): void {
    this.#rows = new Map();
    this.#digest = EMPTY_DIGEST;
  }

  protected last(): undefined {
    return undefined;
  }

  protected override receive(answer: Answer, body: Uint8Array): void {
    if ('bounds' in answer) return this.#compare(answer);
    if (answer.type === 'live') {
      if (answer.compares && answer.digest !== this.#digestWithPartial()) {
        const { partial } = this;
        this.stop();
        this.partial = partial;
        return this.follow(true);
      }
      if (answer.isCompared) this.position = undefined;
    }
    super.receive(answer, body);
  }

  protected caughtUp({ digest }: MessageOf<FromServer, 'live'>): boolean {
    const { topic } = this.name;
    if (digest === undefined) {
      this.stop();
      this.discard();
      const reason = `${topic} has events, not rows: use \`timeline\``;
      this.failure = { errorName: 'InvalidRequest', reason };
    } else if (digest === this.#digest) this.#refetches = 0;
    else if (this.#refetches++ < REFETCHES_MAX) {
      this.discard();
      this.restart();
      return false;
    } else {
      const reason = `the rows of ${topic} differ from the server's, also after fetching them again`;
      this.failure = { errorName: 'CopyDiffers', reason };
    }
    return true;
  }

  protected viewOf() {
    const first = () => ({ records: [...this.#rows.values()], hasOlder: false });
    return { count: Infinity, isFilled: true, first };
  }

  #withPartial(rows?: ReadonlyMap<string, CopiedRecord>): CopiedRecord[] {
    const all = new Map(rows);
    for (const record of this.partial.flat()) if (record.key !== null) all.set(record.key, record);
    return [...all.values()];
  }

  #digestWithPartial(): number {
    return this.#withPartial().reduce(
      (digest, row) => toggled(toggled(digest, row), this.#rows.get(row.key!)),
      this.#digest,
    );
  }

  #compare({ type, id, bounds }: MessageOf<FromServer, 'compare' | 'drop'>): void {
    const rows = this.#withPartial(this.#rows).sort((one, other) => one.offset - other.offset);
    let [at, digest] = [0, EMPTY_DIGEST];
    const digests = bounds.map((bound, index) => {
      for (let row; (row = rows[at]) && row.offset < bound; at++) {
        digest = toggled(digest, row);
        // Without an author it would count for `deletedAt`, and with the row's position a view would take it for the row.
        if (type === 'drop' && index % 2)
          this.partial.push([
            { ...row, value: null, headers: [], author: '', timestampMs: Infinity },
          ]);
      }
      return digest;
    });
    if (type === 'compare') this.context.server.send({ type: 'digests', id, digests });
  }

  #toggle(row: CopiedRecord, sign: 1 | -1): void {
    this.#digest = toggled(this.#digest, row);
    this.count(row, sign);
  }
}
