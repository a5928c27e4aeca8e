/**
 * Checks whether a history of operations on the metadata tree is linearizable. A history is linearizable if the clients
 * could have got the same results from a single server that executes one operation at a time.
 */
export type Observation =
  | {
      readonly kind: 'write';
      readonly path: string;
      readonly value: string;
      readonly began: number;
      /** Undefined, like `offset`, if the outcome is unknown. */
      readonly ended: number | undefined;
      readonly offset: number | undefined;
    }
  | {
      readonly kind: 'read';
      readonly path: string;
      /** Undefined if there was no node. */
      readonly value: string | undefined;
      /** Offset of the write that the read saw; -1 if there was none. */
      readonly modifiedAt: number;
      readonly began: number;
      readonly ended: number;
      /** The first offset whose record was not in the tree. */
      readonly upTo: number;
    };

/**
 * Describes the first anomaly, or returns undefined.
 *
 * Each operation has a position in the order of the log. The position of a write is its offset, and the position of a
 * read is the end offset of the tree that it saw. The history is linearizable if two conditions hold:
 *
 * - The order agrees with real time: if one operation ended before another one began, it also comes first in the log.
 * - Every read saw the last write before its position.
 *
 * A write with an unknown outcome has no position. A read may see its value or not.
 */
export function anomalyIn(history: readonly Observation[]): string | undefined {
  return outOfOrder(history) ?? contradiction(history);
}

/** The lowest position that an operation may have if it begins after this one has ended. */
const positionAfter = (it: Observation): number | undefined =>
  it.kind === 'read' ? it.upTo : it.offset === undefined ? undefined : it.offset + 1;

const positionOf = (it: Observation): number | undefined =>
  it.kind === 'read' ? it.upTo : it.offset;

function outOfOrder(history: readonly Observation[]): string | undefined {
  const ended = history.filter((it) => it.ended !== undefined).sort((a, b) => a.ended! - b.ended!);
  const begun = [...history].sort((a, b) => a.began - b.began);
  let latest: Observation | undefined;
  let next = 0;
  for (const it of begun) {
    for (; next < ended.length && ended[next]!.ended! < it.began; next++) {
      const position = positionAfter(ended[next]!);
      if (position !== undefined && (latest === undefined || position > positionAfter(latest)!))
        latest = ended[next]!;
    }
    const position = positionOf(it);
    if (latest !== undefined && position !== undefined && position < positionAfter(latest)!)
      return `${describe(it)} began after ${describe(latest)} had ended, and does not see it`;
  }
  return undefined;
}

function contradiction(history: readonly Observation[]): string | undefined {
  const writes = history.filter((it) => it.kind === 'write');
  const placed = new Map<number, string>();
  for (const { offset, value, path } of writes) {
    if (offset === undefined) continue;
    if (placed.has(offset)) return `two writes have offset ${offset}`;
    placed.set(offset, `${path}=${value}`);
  }
  const unknown = new Set(
    writes.filter((it) => it.offset === undefined).map((it) => `${it.path}=${it.value}`),
  );
  for (const read of history) {
    if (read.kind !== 'read') continue;
    const missed = writes.find(
      (it) =>
        it.path === read.path &&
        it.offset !== undefined &&
        it.offset > read.modifiedAt &&
        it.offset < read.upTo,
    );
    if (missed !== undefined) return `${describe(read)} has missed ${describe(missed)}`;
    if (read.modifiedAt >= read.upTo)
      return `${describe(read)} saw a write that was not in the tree yet`;
    if (read.value === undefined) continue;
    const seen = `${read.path}=${read.value}`;
    if (
      placed.get(read.modifiedAt) !== seen &&
      !(unknown.has(seen) && !placed.has(read.modifiedAt))
    )
      return `${describe(read)} saw a value that was not written at that offset`;
  }
  return undefined;
}

function describe(it: Observation): string {
  if (it.kind === 'write') return `the write ${it.path}=${it.value} at offset ${it.offset}`;
  return `the read ${it.path}=${it.value} (of offset ${it.modifiedAt}, up to ${it.upTo})`;
}
