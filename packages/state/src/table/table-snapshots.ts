/**
 * A table is a view of a topic with one row per key. This class saves a snapshot of a table to the browser's storage
 * whenever enough rows have changed. On the user's next visit, the web page loads the snapshot and reads only the newer
 * records from the topic.
 */
import { serdes } from '@odradek/client/serdes';
import type { Snapshots } from '../snapshots.ts';
import type { StateBus } from '../state-bus.ts';
import type { TopicPosition } from '../topic-follower.ts';
import { toColumns, type Columns } from './columns.ts';
import type { PartedMap } from './parted-map.ts';

export interface TableSnapshotsOptions<Row> {
  readonly bus: StateBus;
  readonly topic: string;
  /** Snapshots of other versions contain other rows. */
  readonly version: string;
  readonly snapshots: Snapshots;
  readonly rows: PartedMap<Row>;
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
const POLICY = 'cleanup.policy';
const TOMBSTONES = 'delete.retention.ms';

type Rows<Row> = readonly (readonly [string, Row])[];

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

  constructor(options: TableSnapshotsOptions<Row>) {
    this.#options = options;
    this.#id = `table/${options.topic}/${options.version}`;
  }

  /** Fills the rows. Returns the position behind them, or undefined if there is no snapshot that can be used. */
  async load(): Promise<TopicPosition | undefined> {
    const { bus, snapshots, rows } = this.#options;
    const snapshot = await snapshots.load(this.#id);
    if (snapshot?.validMs === undefined) return undefined;
    if (bus.cluster.host.clock.wallTimeMs() - snapshot.atMs >= snapshot.validMs) return undefined;
    for (const [part, stored] of snapshot.parts.entries())
      rows.loadPart(
        part,
        (typeof stored === 'string' ? JSON.parse(stored) : stored) as Columns | Rows<Row>,
      );
    this.#since = snapshot.position;
    return snapshot.position;
  }

  changed(key: string): void {
    this.#changed.add(this.#options.rows.partOf(key));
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
    this.#isCaughtUp = false;
  }

  #storeSoon(): void {
    const needed = Math.min(CHANGES_PER_SNAPSHOT, this.#options.rows.size / ROWS_PER_CHANGE);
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
    const { bus, snapshots, rows, position } = this.#options;
    // Later the topic may have forgotten a deletion that is newer than the snapshot.
    const validMs = (this.#tombstonesMs ??= await this.#askForTombstones());
    if (validMs === 0) return;
    for (;;) {
      const at = position();
      if (at === undefined) throw new Error('the table is closed');
      const parts = new Map<number, Rows<Row>>();
      for (let part = 0; part < PARTS; part++)
        if (this.#since === undefined || this.#changed.has(part))
          parts.set(part, [...rows.part(part)]);
      this.#changed.clear();
      this.#changes = 0;
      const info = { position: at, atMs: bus.cluster.host.clock.wallTimeMs(), validMs };
      const isStored = await snapshots.save(this.#id, info, await this.#toJson(parts), this.#since);
      this.#since = isStored ? at : undefined;
      if (isStored) return;
    }
  }

  /** Text is faster to load than objects. Rows that JSON cannot represent are stored as they are. */
  async #toJson(parts: ReadonlyMap<number, Rows<Row>>): Promise<ReadonlyMap<number, unknown>> {
    const { clock } = this.#options.bus.cluster.host;
    const converted = new Map<number, unknown>();
    let count = 0;
    for (const [part, rows] of parts) {
      try {
        converted.set(
          part,
          serdes.string.deserialize(serdes.json.serialize(toColumns(rows) ?? rows)),
        );
      } catch {
        converted.set(part, rows);
      }
      count += rows.length;
      if (count < ROWS_AT_ONCE) continue;
      count = 0;
      await new Promise<void>((resolve) => void clock.setTimeout(resolve, 0));
    }
    return converted;
  }

  /** For how long the topic keeps deletions; 0 for a topic that is not compacted. */
  async #askForTombstones(): Promise<number> {
    const { bus, topic } = this.#options;
    const entries = await bus.admin.describeConfig({ topic }, [POLICY, TOMBSTONES]);
    const valueOf = (key: string): string | null | undefined =>
      entries.find(({ name }) => name === key)?.value;
    return valueOf(POLICY)?.includes('compact') === true ? Number(valueOf(TOMBSTONES)) : 0;
  }
}
