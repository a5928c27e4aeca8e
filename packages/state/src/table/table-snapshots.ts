/**
 * A table is a view of a topic with one row per key. This class saves a snapshot of a table to the browser's storage
 * whenever enough rows have changed. On the user's next visit, the web page loads the snapshot and reads only the newer
 * records from the topic.
 */
import { serdes } from '@odradek/client/serdes';
import type { Snapshots } from '../snapshots.ts';
import type { StateBus } from '../state-bus.ts';
import { tombstonesMsOf } from '../tombstones.ts';
import type { TopicPosition } from '../topic-follower.ts';
import { toColumns, type Columns } from './columns.ts';
import type { Table } from './table.ts';

export interface TableSnapshotsOptions<Row> {
  readonly bus: StateBus;
  readonly topic: string;
  /** Snapshots of other versions contain other rows. */
  readonly version: string;
  readonly snapshots: Snapshots;
  readonly table: Table<Row>;
  /**
   * If this function is given, a snapshot holds only the texts of the records. The function must decode a text again,
   * and apply it to the table.
   */
  readonly applyText: ((key: string, text: string) => Promise<void>) | undefined;
  /** How far the rows were read. Undefined when the table is closed. */
  readonly position: () => TopicPosition | undefined;
}

/** The browser reads a few large parts faster than many small ones. */
export const PARTS = 16;
/** Reading this many records at the start takes little time. A small table is stored after fewer changes. */
const CHANGES_PER_SNAPSHOT = 1_000;
const ROWS_PER_CHANGE = 64;
/** Changes often come in groups, which are stored together. */
const DELAY_MS = 250;
/** The page can respond after this many rows. */
const ROWS_AT_ONCE = 1_000;

type Rows<Row> = readonly (readonly [string, Row])[];

interface Part<Rows> {
  readonly rows: Rows;
  readonly texts: readonly (readonly [key: string, text: string])[];
}

export class TableSnapshots<Row> {
  readonly #options: TableSnapshotsOptions<Row>;
  readonly #id: string;
  readonly #changed = new Set<number>();
  #changes = 0;
  /** The last snapshot that was loaded or stored. */
  #since: TopicPosition | undefined;
  /** For how long the topic keeps deletions, if that is known. */
  #tombstonesMs: number | undefined;
  #isCaughtUp = false;
  #isWaiting = false;
  #hasRestarted = false;

  constructor(options: TableSnapshotsOptions<Row>) {
    this.#options = options;
    this.#id = `${options.applyText ? 'texts' : 'rows'}/${options.topic}/${options.version}`;
  }

  /** Fills the rows. Returns the position behind them, or undefined if there is no snapshot that can be used. */
  async load(): Promise<TopicPosition | undefined> {
    const { bus, snapshots, table, applyText } = this.#options;
    const snapshot = await snapshots.load(this.#id);
    if (snapshot?.validMs === undefined) return undefined;
    // If the clock was set back, the age is not known.
    const ageMs = bus.cluster.host.clock.wallTimeMs() - snapshot.atMs;
    if (ageMs < 0 || ageMs >= snapshot.validMs) return undefined;
    for (const [part, { rows, texts }] of (snapshot.parts as Part<unknown>[]).entries())
      if (applyText === undefined) {
        table.stored.loadPart(
          part,
          (typeof rows === 'string' ? JSON.parse(rows) : rows) as Columns | Rows<Row>,
        );
        table.texts.loadPart(part, texts);
      } else for (const [key, text] of texts) await applyText(key, text);
    table.takeChanges();
    this.#since = snapshot.position;
    return snapshot.position;
  }

  changed(key: string): void {
    this.#changed.add(this.#options.table.stored.partOf(key));
    this.#changes += 1;
    this.#storeSoon();
  }

  /** The table has all rows of the topic. Before that, a snapshot would soon be outdated. */
  caughtUp(): void {
    this.#isCaughtUp = true;
    this.#storeSoon();
  }

  /** The rows are read again from the beginning of the topic. */
  restarted(): void {
    this.#since = undefined;
    this.#hasRestarted = true;
    this.#isCaughtUp = false;
  }

  #storeSoon(): void {
    const needed = Math.min(
      CHANGES_PER_SNAPSHOT,
      this.#options.table.stored.size / ROWS_PER_CHANGE,
    );
    if (!this.#isCaughtUp || this.#isWaiting || this.#changes === 0 || this.#changes < needed)
      return;
    // Rows of other topics disappear when their records expire, so a snapshot would keep them for too long.
    if (this.#tombstonesMs === 0) return;
    this.#isWaiting = true;
    const storeAndLook = async (): Promise<void> => {
      try {
        await this.#store();
        this.#isWaiting = false;
        this.#storeSoon();
      } catch {
        // If the browser refuses to store it, the next start reads more records. The next snapshot needs all parts.
        this.#since = undefined;
        this.#isWaiting = false;
      }
    };
    this.#options.bus.cluster.host.clock.setTimeout(() => void storeAndLook(), DELAY_MS);
  }

  async #store(): Promise<void> {
    const { bus, topic, snapshots, table, applyText, position } = this.#options;
    // Later the topic may have forgotten a deletion that is newer than the snapshot.
    const validMs = (this.#tombstonesMs =
      this.#tombstonesMs ?? (await tombstonesMsOf(bus, topic)) ?? 0);
    if (validMs === 0) return;
    for (;;) {
      const at = position();
      if (at === undefined) throw new Error('the table is closed');
      const parts = new Map<number, Part<Rows<Row>>>();
      for (let part = 0; part < PARTS; part++)
        if (this.#since === undefined || this.#changed.has(part))
          parts.set(part, {
            rows: applyText ? [] : [...table.stored.part(part)],
            texts: [...table.texts.part(part)],
          });
      this.#changed.clear();
      this.#changes = 0;
      const info = { position: at, atMs: bus.cluster.host.clock.wallTimeMs(), validMs };
      const [since, isReplacement] = [this.#since, this.#hasRestarted];
      this.#hasRestarted = false;
      const isStored = await snapshots.save(
        this.#id,
        info,
        await this.#toJson(parts),
        since,
        isReplacement,
      );
      this.#since = isStored && !this.#hasRestarted ? at : undefined;
      if (isStored) return;
    }
  }

  /** Text is faster to load than objects. Rows that JSON cannot represent are stored as they are. */
  async #toJson(
    parts: ReadonlyMap<number, Part<Rows<Row>>>,
  ): Promise<ReadonlyMap<number, unknown>> {
    const { clock } = this.#options.bus.cluster.host;
    const converted = new Map<number, unknown>();
    let count = 0;
    for (const [part, { rows, texts }] of parts) {
      try {
        converted.set(part, {
          rows: serdes.string.deserialize(serdes.json.serialize(toColumns(rows) ?? rows)),
          texts,
        });
      } catch {
        converted.set(part, { rows, texts });
      }
      count += rows.length;
      if (count < ROWS_AT_ONCE) continue;
      count = 0;
      await new Promise<void>((resolve) => void clock.setTimeout(resolve, 0));
    }
    return converted;
  }
}
