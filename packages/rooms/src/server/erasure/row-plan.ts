/** Decides what becomes of one row of an erased author, and later writes that. */
import { VERSION_HEADER, lifted, versionOf, withVersion } from '@odradek/client/versions';
import { tableOfRecord } from '../../app/tables.ts';
import { RowCodec } from '../../mutations/row-codec.ts';
import { joinName, keyInTable, tableOfKey } from '../../queries/tables.ts';
import { RESERVED_HEADERS, RESTORED_HEADER } from '../../records/keys.ts';
import { admitEncoded } from '../admission/app-writes.ts';
import { withNumbersOf } from '../admission/exact-numbers.ts';
import { isJson } from '../admission/validate-form.ts';
import { rewriteHeader } from '../log/change-marks.ts';
import { textHeader, type LogRecord } from '../log/log-record.ts';
import type { Accepted } from '../log/writes/write.ts';
import type { Services } from '../services.ts';
import type { AuthoredRow, EraseOptions } from './api.ts';
import { applyVersion, type RoomSurvey, type RowHistory, type Survey } from './survey.ts';

/** How often a row is decided while others keep changing it. */
const ROUNDS_MAX = 10;
const NO_WRITE = { offset: -1 };

export type RowPolicy = NonNullable<EraseOptions['rows']>[string];

export class RowPlan {
  action: 'erase' | 'keep' | 'replace' | 'unclear' = 'unclear';
  readonly #services: Services;
  readonly #survey: Survey;
  /** With the stored key. */
  readonly #place: Pick<AuthoredRow, 'topic' | 'room' | 'key'>;
  readonly #room: RoomSurvey;
  readonly #history: RowHistory;
  readonly #policy: RowPolicy | undefined;
  #replacement: Accepted | undefined;

  constructor(
    services: Services,
    survey: Survey,
    room: string,
    key: string,
    policies: ReadonlyMap<string, RowPolicy>,
  ) {
    this.#services = services;
    this.#survey = survey;
    this.#place = { topic: survey.log.partition.client.topic, room, key };
    this.#room = survey.rooms.get(room)!;
    this.#history = this.#room.rows.get(key)!;
    this.#policy = policies.get(this.row.topic);
  }

  get row(): Omit<AuthoredRow, 'value'> {
    const { author, authors, doubt } = this.#history;
    const { topic, room, key } = this.#place;
    const place = { topic: joinName(topic, tableOfKey(key)), room, key: keyInTable(key) };
    return { ...place, author, authors: [...authors.keys()], doubt };
  }

  /** Changes nothing. */
  async decide(): Promise<void> {
    const policy = this.#policy;
    if (typeof policy !== 'function') {
      this.action = policy ?? (this.#history.doubt === undefined ? 'erase' : 'unclear');
      return;
    }
    const topic = tableOfRecord(this.#services.app, this.#place.topic, this.#place.key);
    // As in a mutation, what the function passes back unchanged is not converted again.
    const codec = topic && new RowCodec(topic.value);
    const [row] = await this.#survey.log.partition.readAll([this.#history.offset]);
    const value = await this.#valueOf(row, codec);
    const answer = await policy({ ...this.row, value });
    const readable = value === undefined ? undefined : row;
    if (answer === 'erase' || answer === 'keep') this.action = answer;
    else
      [this.#replacement, this.action] = [
        await this.#encoded(answer?.value, readable, codec),
        'replace',
      ];
  }

  /** A row that has changed since `decide` is decided again. Resolves with false if that leaves it unclear. */
  async apply(): Promise<boolean> {
    const { author } = this.#survey;
    for (let round = 1; round <= ROUNDS_MAX && this.action !== 'unclear'; round++) {
      if (this.action === 'keep' && this.#history.author !== author) return true;
      const newer = await this.#write();
      // The author's own later writes stay.
      if (newer === undefined || newer.author === author) return true;
      if (!applyVersion(this.#room, newer, author).authors.has(author)) return true;
      this.#history.doubt ??= 'shared';
      await this.decide();
    }
    return false;
  }

  /** Returns the row instead if it has changed. */
  async #write(): Promise<LogRecord | undefined> {
    const { room, key } = this.#place;
    const history = this.#history;
    let newer: LogRecord | undefined;
    const { offset } = await this.#services.serverWriter.submit(this.#survey.log, 0, {
      ...{ room, key, author: null, needsPrevious: true },
      decide: (row) => {
        newer = row?.offset === history.offset ? undefined : row;
        return row === undefined || newer !== undefined ? NO_WRITE : this.#successorOf(row);
      },
    });
    if (offset < 0 && newer !== undefined) return newer;
    if (this.action !== 'keep' && history.isCopied) this.#room.purged.set(key, history.offset + 1);
    return undefined;
  }

  /** The mark takes all of the author's records from the files. So a row that stays is written again, without an author. */
  #successorOf(row: LogRecord): Accepted {
    const { action } = this;
    if (action !== 'keep' && action !== 'replace') return { value: null, headers: [] };
    const { value, headers } = action === 'keep' ? row : this.#replacement!;
    const own = headers.filter(
      ({ key }) => key === VERSION_HEADER || !key.startsWith(RESERVED_HEADERS),
    );
    // It is no change, so it must not supersede one that a page sends again after a restore.
    if (action === 'keep') own.push(textHeader(RESTORED_HEADER, String(row.acceptedMs)));
    const offset = this.#history.authors.get(this.#survey.author)!;
    return { value, headers: [...own, rewriteHeader({ action, offset })] };
  }

  async #valueOf(row: LogRecord | undefined, codec: RowCodec | undefined): Promise<unknown> {
    const topic = tableOfRecord(this.#services.app, this.#place.topic, this.#place.key);
    if (!topic || !row || versionOf(row) > (topic.version ?? 1)) return undefined;
    try {
      return await codec!.decode(this.#place.key, lifted(topic, row).value!);
    } catch {
      // A row that does not fit its topic must be erasable, too.
      return undefined;
    }
  }

  async #encoded(
    given: unknown,
    row: LogRecord | undefined,
    codec: RowCodec | undefined,
  ): Promise<Accepted> {
    const { app } = this.#services;
    const { topic: name, room, key } = this.#place;
    const topic = tableOfRecord(app, name, key);
    if (given === undefined || given === null || topic === undefined)
      throw new RangeError(
        `rows.${this.row.topic} must return 'keep', 'erase' or, for a topic of this app, { value }`,
      );
    const bytes = await codec!.encode(key, given);
    const value = row?.value && isJson(topic) ? withNumbersOf(row.value, bytes) : bytes;
    const headers = withVersion([], topic.version ?? 1);
    return admitEncoded(this.#services, { topic: name, room, key, value, headers });
  }
}
