/** Shows the preloaded answer to a query, or the rows of a table, until the page's own store has something better. */
import { subscribeOf } from '@odradek/ports';
import type { LiveStore, Loading, Room } from '../client/api.ts';
import type { SelectionStore } from '../client/front/queries/selection-store.ts';
import type { Known } from '../client/front/queries/coverage.ts';
import type { HeldRows } from '../client/front/queries/held-rows.ts';
import { Proofs, placeOf } from '../client/front/queries/proofs.ts';
import type { Found } from '../client/front/queries/search.ts';
import type { PreloadedAnswer } from '../client/front/queries/ties.ts';
import { isSameRecord } from '../client/store/same-record.ts';
import { SUMMARY_KEY, lastIn, nameOf, summaryIn } from '../queries/virtual-topic.ts';
import { STAMPED_MIN } from '../records/room-record.ts';
import { addClaim, type Claim } from './claims.ts';
import { offsetOf, unescaped, unpacked, type Preloaded, type PreloadedRecord } from './format.ts';
import { isRefuted, refute } from './refuted.ts';
import type { PreloadedRelations } from './relations.ts';
import { isFromBeforeRestore, lossOf, reachedBy, undoingOf, watchForRestore } from './undoing.ts';

/** By the room's ordinary store. */
const stores = /*@__PURE__*/ new WeakMap<object, readonly [Preloaded, LiveStore<unknown>]>();

export function withBeginning<Snapshot extends Loading>(
  room: Room,
  ordinary: LiveStore<Snapshot>,
  preloaded: Preloaded,
  first: () => Snapshot | undefined,
  relations?: PreloadedRelations,
): LiveStore<Snapshot> {
  const store = ordinary as SelectionStore<unknown, Snapshot>;
  const known = stores.get(store);
  if (known && (known[0] === preloaded || store.held.readers.has(store)))
    return known[1] as LiveStore<Snapshot>;
  const user = unescaped(preloaded.user);
  const records = preloaded.records.map(unpacked);
  const lastOffset = offsetOf(preloaded);
  const related = relations?.rows() ?? [];
  let beginning = first();
  let isNoted = false;
  let claim: Claim | undefined;
  const answer = records.length > 0 ? answerOf(store, records, preloaded) : undefined;
  const { answers, lane } = store.held;
  const undoes = undoingOf(store.held, preloaded);
  const isLost = lossOf(store.held, preloaded, records);
  const isPassed = (): boolean =>
    store.seenOffset > lastOffset ||
    store.hasRowsAfter(lastOffset) ||
    store.held.hasLaterThan([...records, ...related], lastOffset) ||
    (!!answer &&
      hasView(records) &&
      answers.floors.ties.contradicts(answer, [...answers.all.values()]));
  const isOutdated = (): boolean =>
    isRefuted(store.room, preloaded) ||
    !!claim?.isContradicted ||
    (undoes()
      ? records.some((row) => row.key && answers.floors.rejects(row, lastOffset))
      : isPassed());
  const hasOtherRows = (): boolean => {
    const own = answers.all.get(nameOf(store.held.described.name, store.selection));
    return answer!.rows.some((row) => !isSameRecord(row, own?.rows.get(row.key!)));
  };
  const give = (): (() => void) =>
    answers.give(
      foundIn(store.held, answer!, records, related, reachedBy(preloaded)),
      hasView(records) || related.length > 0,
    );
  const getSnapshot = (): Snapshot => {
    const snapshot = store.getSnapshot();
    const showsMore = snapshot.isReady && store.isBeyondPreload && store.hasBeginning;
    // Under a view, an answer with the same offset has to learn first what the preloaded one knows (ties.ts).
    const awaitsTie = !!answer && hasView(records) && !(isNoted && store.hasBeginning);
    const isLive = store.isLive && !store.isTrailing;
    // `seenOffset` may be of an earlier use, whose last changes the storage has lost.
    const isReached = store.seenOffset >= lastOffset + (awaitsTie ? 1 : 0) && store.hasBeginning;
    const isBetter = isLive || (isReached && beginning !== undefined && !undoes());
    const isAnswered = snapshot.isReady && snapshot.completeAtMs !== undefined && isBetter;
    const { state } = room.getSnapshot();
    const isPast = isAnswered || (beginning !== undefined && store.hasBeginning && isOutdated());
    if (
      (isPast && beginning !== undefined && !(isNoted && mayBeUndone(store, preloaded))) ||
      (!isNoted && isFromBeforeRestore(store.room, lane, preloaded)) ||
      (beginning !== undefined && isLost()) ||
      showsMore ||
      snapshot.error ||
      state === 'left' ||
      (store.room.user()?.id ?? user) !== user
    )
      beginning = undefined;
    return beginning ?? snapshot;
  };
  const subscribe = subscribeOf(getSnapshot, (listener) => {
    if (getSnapshot() === beginning && answer) {
      const { atMs, highMs, boundMs } = preloaded;
      store.seed = { user, records, hasOlder: false, atMs, highMs, boundMs };
      watchForRestore(store.held, preloaded);
      claim = addClaim(store.held, preloaded, records, false);
      store.beginning ??= {
        user,
        lastOffset,
        hasView: hasView(records),
        isOutdated,
        undoes,
        isLost,
        hasOtherRows,
        give,
        countOf: relations?.countOf,
      };
      answers.notePreloaded(answer, hasView(records));
      isNoted = true;
    }
    const end = store.subscribe(listener);
    store.seed = undefined;
    return () => {
      if (store.seenOffset <= lastOffset && isContradicted(store, records))
        refute(store.room, preloaded);
      end();
    };
  });
  const result = { getSnapshot, subscribe };
  stores.set(store, [preloaded, result]);
  return result;
}

/** As in client/session/copy-views.ts, for all sources of the tab that have come further than the preloaded answer. */
function mayBeUndone(
  { room, held, isLive }: SelectionStore<unknown, Loading>,
  preloaded: Preloaded,
): boolean {
  if (isLive || room.status().connection === 'offline') return false;
  const offset = offsetOf(preloaded);
  const { all, searches } = held.answers;
  const answers = [...all.values()].filter((it) => it.arrivedOffset > offset);
  const rows = searches.found.flatMap((it) => [...it.rows.values()]);
  const times = [
    ...answers.map((it) => (it.isLive ? Infinity : it.knownAtMs)),
    ...rows.flatMap((it) => (it.rank > offset ? it.atMs : [])),
  ];
  return times.length > 0 && times.every((it) => it < (preloaded.atMs ?? 0));
}

/** Whether the server has answered the store's query with other rows than these. */
function isContradicted(
  { held, selection }: SelectionStore<unknown, Loading>,
  records: readonly PreloadedRecord[],
): boolean {
  const answer = held.answers.all.get(nameOf(held.described.name, selection));
  if (!answer?.wasLive || answer.known.loading.completeAtMs === undefined) return false;
  const rows = records.filter(({ key }) => key !== null);
  return (
    rows.length !== answer.rows.size ||
    rows.some((row) => !isSameRecord(row, answer.rows.get(row.key!)))
  );
}

const hasView = (records: readonly PreloadedRecord[]): boolean =>
  records.at(-1)!.timestampMs >= STAMPED_MIN;

function answerOf(
  { selection, held }: Pick<SelectionStore<unknown, Loading>, 'selection' | 'held'>,
  records: readonly PreloadedRecord[],
  preloaded: Preloaded,
): PreloadedAnswer {
  const { atMs = 0 } = preloaded;
  const offset = offsetOf(preloaded);
  const summary = records.find(({ key }) => key === SUMMARY_KEY)?.value;
  const placeAt = (key: string): string | undefined =>
    placeOf(
      held.described,
      selection,
      records.find((it) => it.key === key),
    );
  const last = summary ? lastIn(summaryIn(summary), selection, placeAt) : undefined;
  const loading = { isReady: true, error: undefined, completeAtMs: atMs };
  const known: Known = { selection, loading, last, span: [offset, offset] };
  const rows = records.filter(({ key, value }) => key && value);
  const keys = new Set(rows.map(({ key }) => key!));
  return { known, offset, atMs, rows, keys, isPreloaded: true };
}

/** A preloaded answer in the form of a search's result, without the rows that the tab has seen change since. */
function foundIn(
  held: HeldRows,
  answer: PreloadedAnswer,
  records: readonly PreloadedRecord[],
  related: readonly PreloadedRecord[],
  reached: Found['reached'],
): Found {
  const { known, offset: rank, atMs } = answer;
  const { writer = '' } = held.room.mirror;
  const ownSequence = [...records, ...related].reduce(
    (last, { origin }) => (origin?.[0] === writer ? Math.max(last, origin[1]) : last),
    0,
  );
  const rows = [...answer.rows, ...related].filter((it) => !held.answers.floors.doubts(it, rank));
  return {
    rows: new Map(rows.map((row) => [row.key!, { row, rank, until: rank, atMs, ownSequence }])),
    known: [],
    proofs: new Proofs(held.described, [{ known, rank }]),
    isPartial: true,
    marks: { lastOffset: rank, writer, ownSequence },
    outdated: [],
    earlier: undefined,
    reached,
    preloaded: hasView(records) ? answer : undefined,
  };
}
