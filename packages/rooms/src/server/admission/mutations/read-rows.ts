/** The rows of a room, as one run of a mutation reads them on the server. It remembers which. */
import { versionOf } from '@odradek/client/versions';
import type { AnyTopic } from '../../../app/rules.ts';
import { RoomError } from '../../../client/errors.ts';
import { LISTED_ROWS_MAX, type StoredRows } from '../../../mutations/draft.ts';
import type { FollowedPartition } from '../../log/followed-partition.ts';
import type { LogRecord } from '../../log/log-record.ts';
import { ServerOutdated } from '../../log/writes/write.ts';

const READ_BYTES_MAX = 16 * 1024 * 1024;
const OFFSETS_PER_READ = 500;

export class ReadRows implements StoredRows {
  count = 0;
  bytes = 0;
  readonly #partition: FollowedPartition;
  readonly #topic: AnyTopic;
  readonly #room: string;
  /** A key is here from the moment at which the index is asked. */
  readonly #rows = new Map<string, LogRecord | undefined>();
  #isListed = false;

  constructor(partition: FollowedPartition, topic: AnyTopic, room: string) {
    this.#partition = partition;
    this.#topic = topic;
    this.#room = room;
  }

  includes(key: string): boolean {
    return this.#isListed || this.#rows.has(key);
  }

  async get(key: string): Promise<LogRecord | undefined> {
    if (this.#rows.has(key)) return this.#rows.get(key);
    this.#rows.set(key, undefined);
    const row = await this.#partition.row(this.#room, key);
    this.#rows.set(key, row);
    this.#take(row);
    return row;
  }

  async all(): Promise<Map<string, LogRecord>> {
    this.#isListed = true;
    const found = await this.#partition.ask((index) => index.rows(this.#room, -1));
    if (found.offsets.length > LISTED_ROWS_MAX) throw tooMuch();
    const offsets = Array.from(found.offsets);
    const rows = new Map<string, LogRecord>();
    for (let at = 0; at < offsets.length;) {
      const some = offsets.slice(at, at + OFFSETS_PER_READ);
      const { records, count } = await this.#partition.read(this.#room, some);
      for (const record of records) {
        this.#take(record);
        rows.set(record.key!, record);
      }
      at += count;
    }
    return rows;
  }

  #take(row: LogRecord | undefined): void {
    const { name, version = 1 } = this.#topic;
    this.count++;
    this.bytes += row?.sizeBytes ?? 0;
    if (row !== undefined && versionOf(row) > version)
      throw new ServerOutdated(`${name} has version ${version} on this server`);
    if (this.bytes > READ_BYTES_MAX || this.count > 2 * LISTED_ROWS_MAX) throw tooMuch();
  }
}

const tooMuch = (): RoomError =>
  new RoomError({
    errorName: 'RecordTooLarge',
    reason: `a mutation may list ${LISTED_ROWS_MAX} rows, and read ${READ_BYTES_MAX} bytes`,
  });
