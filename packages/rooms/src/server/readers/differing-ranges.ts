/** Finds the ranges of offsets in which a copy of rows differs, by splitting those whose digests differ. */
import { EMPTY_DIGEST, toggleRow } from '../../records/digest.ts';
import type { Position } from '../../records/room-record.ts';

/** About the most ranges that are held. With more differences they stay wider. */
export const RANGES_MAX = 16_384;
const PARTS = 8;
/** The first split reads all rows. A fine one leaves few to be read again. */
const FIRST_PARTS_MAX = 256;
const SPLITS_MAX = 10;

/** `to` is not included. `rows` counts those of the server. */
export interface Range {
  readonly from: number;
  readonly to: number;
  readonly rows: number;
}

export interface Sides {
  /** Whether one question names each row. That takes more bytes, and saves the further round trips. */
  readonly asksOnce?: boolean;
  /** Visits the server's rows in their order. Rows may leave a range meanwhile, but none enters it. */
  scan(range: Range, visit: (row: Position) => void): Promise<void>;
  /** The digests of the copy's rows in front of each bound. Undefined if it does not answer. */
  ask(bounds: readonly number[]): Promise<readonly number[] | undefined>;
}

interface Part extends Range {
  readonly digest: number;
}

/** In ascending order. Undefined if the copy does not answer. */
export async function differingRanges(all: Range, sides: Sides): Promise<Range[] | undefined> {
  const found: Range[] = [];
  let open = [all];
  for (let splits = 0; splits < SPLITS_MAX && open.length > 0; splits++) {
    const wanted = splits === 0 ? Math.min(FIRST_PARTS_MAX, PARTS + Math.sqrt(all.rows)) : PARTS;
    const count = Math.floor(Math.min(wanted, (RANGES_MAX - found.length) / open.length));
    if (count < 2) break;
    const parts: Part[] = [];
    for (const range of open) parts.push(...(await split(range, count, sides)));
    const bounds = [...new Set(parts.flatMap(({ from, to }) => [from, to]))];
    const digests = await sides.ask(bounds);
    if (digests === undefined) return undefined;
    open = [];
    let at = 0;
    for (const part of parts) {
      at = bounds.indexOf(part.from, at);
      const ofCopy = (digests[at]! ^ digests[at + 1]!) >>> 0;
      if (ofCopy === part.digest) continue;
      const sharesNoRow = part.rows === 0 || ofCopy === EMPTY_DIGEST || part.to - part.from === 1;
      (sharesNoRow ? found : open).push(part);
    }
  }
  return [...found, ...open].sort((one, other) => one.from - other.from);
}

/** Into parts with equally many rows. A single row is parted from the gaps around it, so that it need not be sent. */
async function split(range: Range, count: number, sides: Sides): Promise<Part[]> {
  const parts: Part[] = [];
  let [from, rows, digest] = [range.from, 0, EMPTY_DIGEST];
  const cut = (to: number): void => {
    if (to > from) parts.push({ from, to, rows, digest });
    [from, rows, digest] = [to, 0, EMPTY_DIGEST];
  };
  const isSingly = range.rows === 1 || sides.asksOnce;
  await sides.scan(range, ({ offset, timestampMs }) => {
    if (isSingly || rows >= range.rows / count) cut(offset);
    rows++;
    digest = toggleRow(digest, offset, timestampMs);
    if (isSingly) cut(offset + 1);
  });
  cut(range.to);
  return parts;
}
