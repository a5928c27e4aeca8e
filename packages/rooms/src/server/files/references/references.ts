/** Answers the questions about references on the server that has the room. */
import type { User } from '../../../app/rules.ts';
import { referencesIn } from '../../../files/find-references.ts';
import { fileKeyOf, idInFileKey } from '../../../files/identity.ts';
import type { FileRef } from '../../../files/reference.ts';
import { entriesOf, whyNotAttached } from '../../admission/files/authorize-files.ts';
import {
  FileSearch,
  topicsWithFiles,
  type FileQuestion,
  type Sighting,
} from '../../admission/files/visible-files.ts';
import { rejectIfPostponed } from '../../erasure/file-barrier.ts';
import { firstReferrer, sharedRow } from '../../log/file-records.ts';
import type { LogRecord } from '../../log/log-record.ts';
import type { Refused } from '../../log/writes/write.ts';
import { atRoom } from '../../peers/calls/api.ts';
import type { Services } from '../../services.ts';
import { whyUnreadable } from '../../users/rule-evaluator.ts';
import type { FileReferences } from '../api.ts';

const REMEMBERED_MAX = 2000;

type Named = Omit<FileQuestion, 'user'>;

interface Upload {
  readonly user: User;
  readonly room: string;
  readonly file: FileRef;
}

export function createFileReferences(services: Services): FileReferences {
  const own = new OwnReferences(services);
  const visibleTo = atRoom(services, 'visible file', (it: FileQuestion) => own.visibleTo(it));
  const find = atRoom(services, 'find file', (it: Named) => own.find(it));
  const firstUseMs = atRoom(services, 'first use of file', (it: Named) => own.firstUseMs(it));
  const whyNoUpload = atRoom(services, 'check upload', (it: Upload) => own.whyNoUpload(it));
  return {
    visibleTo: (user, room, key) => visibleTo({ user, room, key }),
    find: (room, key) => find({ room, key }),
    firstUseMs: (room, key) => firstUseMs({ room, key }),
    async whyNoUpload(user, room, file) {
      await rejectIfPostponed(services, room, user.id);
      return whyNoUpload({ user, room, file });
    },
  };
}

class OwnReferences {
  readonly #services: Services;
  /** The rows at which long searches have ended. Each is judged anew, so an outdated one gives no access. */
  readonly #shortcuts = new Map<string, Pick<Sighting, 'topic' | 'rowKey'>>();
  /** The uploads that have passed the quotas, so that these are not counted for each piece. */
  readonly #withinQuotas = new Set<string>();

  constructor(services: Services) {
    this.#services = services;
  }

  async visibleTo(question: FileQuestion): Promise<FileRef | undefined> {
    const { user, room, key } = question;
    const caller = { services: this.#services, who: user.id };
    if ((await whyUnreadable(caller, { user: () => user }, room)) !== undefined) return undefined;
    const search = new FileSearch(this.#services, question);
    const name = JSON.stringify([user.id, room, key]);
    const sighting =
      (await this.#byShortcut(search, room, name)) ?? (await search.inPresentRecords());
    if (search.cost < 1) return sighting?.file;
    const account = this.#services.accounts.enter(user.id);
    account.allowance.take('requestsPerSecond', search.cost);
    this.#services.accounts.leave(account);
    if (sighting !== undefined) {
      if (this.#shortcuts.size >= REMEMBERED_MAX) this.#shortcuts.clear();
      this.#shortcuts.set(name, { topic: sighting.topic, rowKey: sighting.rowKey });
    }
    return sighting?.file;
  }

  async find(named: Named): Promise<FileRef | undefined> {
    const { app, otherTopics } = this.#services;
    const likely = topicsWithFiles(app);
    const found = await this.#findIn(likely, named);
    if (found !== undefined) return found;
    const others = (await otherTopics.followAll()).filter((topic) => !likely.includes(topic));
    return this.#findIn(others, named);
  }

  async firstUseMs(named: Named): Promise<number | undefined> {
    const { app, otherTopics } = this.#services;
    return (
      (await this.#firstUseIn(topicsWithFiles(app), named)) ??
      this.#firstUseIn(await otherTopics.followAll(), named)
    );
  }

  async whyNoUpload({ user, room, file }: Upload): Promise<Refused | undefined> {
    const services = this.#services;
    const key = fileKeyOf(file);
    const refusal = await whyNotAttached({ services, who: user.id }, user, room, file);
    if (refusal !== undefined || this.#withinQuotas.has(key + room)) return refusal;
    // What was written after an accepted file must not take its space.
    if ((await entriesOf(services, room, key)).some((it) => it.isAdmitted)) return undefined;
    const exceeded = await services.quotas!.whyExceeded(room, user.id);
    if (this.#withinQuotas.size >= REMEMBERED_MAX) this.#withinQuotas.clear();
    if (exceeded === undefined) this.#withinQuotas.add(key + room);
    return exceeded;
  }

  async #byShortcut(search: FileSearch, room: string, name: string): Promise<Sighting | undefined> {
    const { topic, rowKey } = this.#shortcuts.get(name) ?? {};
    if (topic === undefined || rowKey === undefined) return undefined;
    const { partition } = this.#services.logs.of(topic, room);
    const row = await partition.whenSynced(() => sharedRow(partition, room, rowKey));
    return row && search.inRecord(topic, row);
  }

  async #firstUseIn(topics: readonly string[], { room, key }: Named): Promise<number | undefined> {
    let firstMs: number | undefined;
    for (const topic of topics) {
      const { partition } = this.#services.logs.of(topic, room);
      // A store that is being built must not hold up the status of a file that another one has.
      if (!partition.hasCaughtUp) continue;
      const entry = await partition.ask(async ({ files }) => files!.entry(room, key));
      if (entry) firstMs = Math.min(firstMs ?? Infinity, entry.firstUseMs ?? 0);
    }
    return firstMs;
  }

  async #findIn(topics: readonly string[], { room, key }: Named): Promise<FileRef | undefined> {
    const pick = ({ value }: LogRecord): FileRef | undefined =>
      referencesIn(value, idInFileKey(key)).find((it) => it.key === key)?.file;
    for (const topic of topics) {
      const { partition } = this.#services.logs.of(topic, room);
      const file = await firstReferrer(partition, room, key, pick);
      if (file !== undefined) return file;
    }
    return undefined;
  }
}
