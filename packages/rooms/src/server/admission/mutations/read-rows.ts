/** The rows of a room, as one run of a mutation reads them on the server. It remembers which. */
import { versionOf } from '@odradek/client/versions';
import type { AnyTopic } from '../../../app/rules.ts';
import { RoomError } from '../../../client/errors.ts';
import { LISTED_ROWS_MAX, type StoredRows } from '../../../mutations/draft.ts';
import type { FollowedPartition } from '../../log/followed-partition.ts';
import type { LogRecord } from '../../log/log-record.ts';
import { ServerOutdated } from '../../log/writes/write.ts';
import { countRows, mapRows } from '../../log/room-rows.ts';

const READ_BYTES_MAX = 16 * 1024 * 1024;

export class ReadRows implements StoredRows {
  count = 0;
  bytes = 0;
  readonly #partition: FollowedPartition;
  readonly #topic: AnyTopic;
  readonly #room: string;
  /** A key is here from the moment at which the store is asked. */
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
    if ((await countRows(this.#partition, this.#room)) > LISTED_ROWS_MAX) throw tooMuch();
    const rows = await mapRows(this.#partition, this.#room, (records) => {
      for (const record of records) this.#take(record);
      return records;
    });
    return new Map(rows.map((row) => [row.key!, row]));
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
