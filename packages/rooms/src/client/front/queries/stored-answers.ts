/** Offline, queries and predictions borrow the rows of stored answers that nobody has asked for. */
import type { Selection } from '../../../queries/selection.ts';
import { headOf, nameOf, selectionIn } from '../../../queries/virtual-topic.ts';
import { COPIES, copyKeyOf, type CopyHead } from '../../storage/format.ts';
import type { RoomStorage } from '../../storage/storage.ts';
import type { Lane } from '../lanes.ts';
import type { RoomContext } from '../lazy-store.ts';
import type { Answers } from './answers.ts';
import { isSameIndex, isSettled } from './coverage.ts';

/** For one selection, and in all. Each becomes a request when the connection returns. */
const BORROWED_AT_ONCE_MAX = 16;
const BORROWED_MAX = 64;

/** The selections whose answers are stored: whole tables first, and then the last used. */
async function storedSelections(storage: RoomStorage, lane: Lane): Promise<Selection[]> {
  const key = copyKeyOf({ kind: 'rows', ...lane });
  const heads = (await storage.transact('read', (it) =>
    Promise.all([
      it.get(COPIES, key),
      it.list(COPIES, undefined, { after: headOf(key), before: `${headOf(key)}~` }),
    ]),
  )) as [CopyHead | undefined, CopyHead[]];
  return heads
    .flatMap((it) => it ?? [])
    .sort((one, other) => other.usedAtMs - one.usedAtMs)
    .map(({ topic }) => selectionIn(topic))
    .sort((one, other) => +isFinite(one.limit) - +isFinite(other.limit));
}

const mayHaveRowsOf = (wanted: Selection, stored: Selection): boolean =>
  stored.limit > 0 &&
  stored.table === wanted.table &&
  (!isSameIndex(stored, wanted) ||
    stored.ranges.some(([from, to]) =>
      wanted.ranges.some(([start, end]) => from < end && start < to),
    ));

/** The name under which a release that knew no `indexing` has stored the answer to the same query. */
export const earlierNameOf = (topic: string, selection: Selection): string =>
  nameOf(topic, { ...selection, indexing: undefined });

export class StoredAnswers {
  readonly #room: RoomContext;
  readonly #storage: RoomStorage;
  readonly #topic: string;
  readonly #answers: Answers;
  /** The stored answers that are open only because others lack rows, each with its release. */
  readonly #borrowed = new Map<string, () => void>();
  /** The selections for which the storage is being searched, and the names of all for which it was. */
  readonly #sought: Selection[] = [];
  readonly #searched = new Set<string>();

  constructor(room: RoomContext, storage: RoomStorage, topic: string, answers: Answers) {
    this.#room = room;
    this.#storage = storage;
    this.#topic = topic;
    this.#answers = answers;
  }

  /** Whether more is about to come from the storage. */
  get isSearching(): boolean {
    return (
      this.#sought.length > 0 ||
      [...this.#borrowed.keys()].some((name) => !isSettled(this.#answers.known.get(name)))
    );
  }

  /** Without a connection, it opens the stored answers that may have rows of a selection. */
  borrowFor(selection: Selection): void {
    const [room, searched, topic] = [this.#room, this.#searched, this.#topic];
    if (room.status().connection === 'online' || searched.has(nameOf(topic, selection))) return;
    searched.add(nameOf(topic, selection));
    if (this.#sought.push(selection) > 1) return;
    void storedSelections(this.#storage, { room: room.name, topic })
      .catch((error: unknown) => (this.#answers.all.size > 0 && room.report(error), []))
      .then((stored) => {
        const found = this.#sought.splice(0).flatMap((wanted) => {
          const earlierName = wanted.indexing && earlierNameOf(topic, wanted);
          const others = stored.filter((it) => mayHaveRowsOf(wanted, it));
          return [
            ...others.slice(0, BORROWED_AT_ONCE_MAX),
            ...stored.filter((it) => earlierName && nameOf(topic, it) === earlierName),
          ];
        });
        for (const it of this.#searched.size > 0 ? new Set(found) : []) this.#borrow(it);
        this.#answers.onChange();
      });
  }

  returnBorrowed(): void {
    this.#searched.clear();
    for (const name of this.#borrowed.keys()) this.#return(name);
  }

  #borrow(selection: Selection): void {
    const name = nameOf(this.#topic, selection);
    const release = this.#answers.use(selection);
    this.#return(name);
    const [oldest] = this.#borrowed.set(name, release).keys();
    if (this.#borrowed.size > BORROWED_MAX) this.#return(oldest!);
  }

  #return(name: string): void {
    this.#borrowed.get(name)?.();
    this.#borrowed.delete(name);
  }
}
