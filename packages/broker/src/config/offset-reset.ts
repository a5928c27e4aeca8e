/**
 * Parses the value of `share.auto.offset.reset`. This setting determines where a share group begins to read a
 * partition.
 */

export type OffsetReset =
  | { readonly type: 'earliest' | 'latest' }
  | { readonly type: 'by_duration'; readonly durationMs: number };

const BY_DURATION = 'by_duration:';
/** A duration as in Java: days, hours, minutes and seconds, such as P1DT2H or PT0.5S. */
const DURATION =
  /^([+-]?)P(?:([+-]?\d+)D)?(?:T(?=[+-]?\d)(?:([+-]?\d+)H)?(?:([+-]?\d+)M)?(?:([+-]?\d+(?:[.,]\d{0,9})?)S)?)?$/i;

/** Returns undefined if the text is invalid. */
export function parseOffsetReset(text: string): OffsetReset | undefined {
  if (text === 'earliest' || text === 'latest') return { type: text };
  if (!text.startsWith(BY_DURATION)) return undefined;
  const durationMs = parseDurationMs(text.slice(BY_DURATION.length));
  return durationMs === undefined || durationMs < 0
    ? undefined
    : { type: 'by_duration', durationMs };
}

function parseDurationMs(text: string): number | undefined {
  const found = DURATION.exec(text);
  if (found === null || found.slice(2).every((it) => it === undefined)) return undefined;
  const [days, hours, minutes, seconds] = found
    .slice(2)
    .map((it) => Number((it ?? '0').replace(',', '.')));
  const totalMs = (((days! * 24 + hours!) * 60 + minutes!) * 60 + seconds!) * 1000;
  if (!Number.isSafeInteger(Math.trunc(totalMs))) return undefined;
  return Math.trunc(found[1] === '-' ? -totalMs : totalMs);
}
