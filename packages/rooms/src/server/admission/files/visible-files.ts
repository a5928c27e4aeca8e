/** Finds out whether a user who may read a room sees a reference to a file there. It runs on a server that follows the room. */
import { lifted, type Valued } from '@odradek/client/versions';
import { declaresFiles } from '../../../app/check-files.ts';
import type { AnyTopic, App, User } from '../../../app/rules.ts';
import { tableOf, tableOfRecord, tablesOf } from '../../../app/tables.ts';
import { referencesIn } from '../../../files/find-references.ts';
import { idInFileKey } from '../../../files/identity.ts';
import type { FileRef } from '../../../files/reference.ts';
import { splitName } from '../../../queries/tables.ts';
import { firstReferrer } from '../../log/file-records.ts';
import type { LogRecord } from '../../log/log-record.ts';
import type { ReferrerCache } from '../../log/referrer-cache.ts';
import type { Services } from '../../services.ts';
import { isNewer } from '../gate.ts';
import { viewOf, type View } from '../views.ts';

/** To read so many small rows takes about as long as a small write or request. */
const READS_PER_COST = 16;

export interface FileQuestion {
  readonly user: User;
  readonly room: string;
  readonly key: string;
}

export interface Sighting {
  readonly file: FileRef;
  readonly topic: string;
  /** The stored key, if the record is a row. */
  readonly rowKey: string | undefined;
}

/** The names of the topics that have `files`, or a table with `files`. */
export const topicsWithFiles = (app: App): string[] =>
  [...app.topics.values()]
    .filter((topic) => [topic, ...tablesOf(app, topic.name)].some(declaresFiles))
    .map(({ name }) => name);

/** In the server's version. Null if it cannot be migrated. */
export function liftedValue(table: AnyTopic, record: Valued | undefined): Uint8Array | null {
  try {
    return record === undefined ? null : lifted(table, record).value;
  } catch {
    return null;
  }
}

const liftedValues = /*@__PURE__*/ new WeakMap<LogRecord, Uint8Array | null>();

export class FileSearch {
  /** Its work so far, in small writes or requests. */
  cost = 0;
  readonly #services: Services;
  readonly #question: FileQuestion;
  readonly #views = new Map<AnyTopic, View | undefined>();

  constructor(services: Services, question: FileQuestion) {
    this.#services = services;
    this.#question = question;
  }

  async inPresentRecords(): Promise<Sighting | undefined> {
    const { app, logs } = this.#services;
    const { room, key } = this.#question;
    const partitions = topicsWithFiles(app).map((topic) => logs.of(topic, room).partition);
    // A store that is being built holds up only the files that no other store has.
    partitions.sort((a, b) => Number(b.hasCaughtUp) - Number(a.hasCaughtUp));
    for (const partition of partitions) {
      const { topic } = partition.client;
      const sighting = await firstReferrer(partition, room, key, (it) => this.inRecord(topic, it));
      if (sighting !== undefined) return sighting;
    }
    return undefined;
  }

  /** Whether the user may see a record that has dropped the file within `unusedFileMs`. It comes after `inPresentRecords`. */
  async isInFormerRecord(cache: ReferrerCache): Promise<boolean> {
    const { app, logs, clock } = this.#services;
    const { room, key } = this.#question;
    const sinceMs = clock.wallTimeMs() - app.limits.unusedFileMs;
    for (const topic of topicsWithFiles(app)) {
      const { partition } = logs.of(topic, room);
      const entry = partition.askNow(({ files }) => files!.entry(room, key));
      const { deletedAt } = partition.askNow(({ rooms }) => rooms.get(room));
      for (const former of entry?.former ?? []) {
        const { offset, table: name, endedMs } = former;
        const table = tableOf(app, topic, name);
        if (endedMs <= sinceMs || offset < deletedAt || !table || !declaresFiles(table)) continue;
        const place = `${partition.restarts} ${offset} ${topic}`;
        const record =
          offset < partition.logStart
            ? undefined
            : (cache.get(place) ??
              cache.add(place, (await partition.read(room, [offset])).records[0]));
        const wasIn = (path: string): boolean =>
          partition.askNow(({ files }) => files!.wasInField(former, path));
        // Once the log has lost the record, no view can be asked about it, and only the index knows its fields.
        const isVisible = record
          ? this.inRecord(topic, record)
          : this.#viewOf(table) === undefined && table.files!.some(wasIn);
        if (isVisible) return true;
      }
    }
    return false;
  }

  inRecord(topic: string, record: LogRecord): Sighting | undefined {
    const { app, warnings } = this.#services;
    this.cost += 1 / READS_PER_COST;
    const table = tableOfRecord(app, topic, record.key);
    if (table === undefined) return undefined;
    const view = this.#viewOf(table);
    const shown = view ? view(record) : record;
    if (shown === undefined) return undefined;
    if (!liftedValues.has(shown)) liftedValues.set(shown, liftedValue(table, shown));
    // Only a newer version knows its fields. It has refused references in undeclared ones, unless a database wrote them.
    const isVouchedFor =
      isNewer(table, shown) && declaresFiles(table) && !this.#mayBeOfDatabase(shown);
    const value = isNewer(table, shown) ? shown.value : liftedValues.get(shown);
    for (const { file, key, path } of referencesIn(value, idInFileKey(this.#question.key))) {
      if (key !== this.#question.key) continue;
      if (isVouchedFor || table.files?.includes(path))
        return { file, topic, rowKey: table.keep === 'latest' ? record.key! : undefined };
      const message = 'a reference gives no access to its file, because `files` lacks its field';
      warnings.warn(message, { topic: table.name, field: path.slice(0, 200) }, table.name);
    }
    return undefined;
  }

  #mayBeOfDatabase({ group, writer }: LogRecord): boolean {
    if (group?.table !== undefined || group?.source !== undefined) return true;
    return this.#services.followedRows.mayExist && (group !== undefined || writer === undefined);
  }

  #viewOf(table: AnyTopic): View | undefined {
    const { user, room } = this.#question;
    if (!this.#views.has(table))
      this.#views.set(table, viewOf(this.#services, user, room, ...splitName(table.name)));
    return this.#views.get(table);
  }
}
