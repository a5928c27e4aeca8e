/** Parses positions in a partition. A user can give an offset, a time, or an age such as `10m` (ten minutes ago). */
import { InvalidArgumentError } from 'commander';
import type { StartingPoint } from '@odradek/client';

/** An age is converted to a time when the command runs. */
export type Position = StartingPoint | { readonly agoMs: number };

const UNITS_MS: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
  w: 604_800_000,
};
export const POSITIONS =
  'earliest, latest, an offset, -N (the last N records), a time (2026-01-31T12:00Z), an age (10m)';

export function parsePosition(text: string): Position {
  const word = text.trim().toLowerCase();
  if (word === 'earliest' || word === 'beginning') return { at: 'earliest' };
  if (word === 'latest' || word === 'end') return { at: 'latest' };
  if (/^-?\d{1,15}$/.test(word)) return { offset: Number(word) };
  const since = /^@(\d{1,15})$/.exec(word)?.[1];
  if (since !== undefined) return { timestampMs: Number(since) };
  const agoMs = parseAge(word);
  if (agoMs !== undefined) return { agoMs };
  const timestampMs = Date.parse(text);
  if (!/\d{4}-\d{2}/.test(text) || Number.isNaN(timestampMs))
    throw new InvalidArgumentError(`Expected one of: ${POSITIONS}.`);
  return { timestampMs };
}

export const startingPointOf = (position: Position, nowMs: number): StartingPoint =>
  'agoMs' in position ? { timestampMs: nowMs - position.agoMs } : position;

/** Converts an age, such as "10m", "1h30m ago" or "2d", to milliseconds. */
function parseAge(text: string): number | undefined {
  const bare = text.replace(/\s*ago$/, '').replaceAll(/\s+/g, '');
  if (!/^(?:\d{1,9}(?:ms|[smhdw]))+$/.test(bare)) return undefined;
  return [...bare.matchAll(/(\d+)(ms|[smhdw])/g)].reduce(
    (total, [, count, unit]) => total + Number(count) * UNITS_MS[unit ?? '']!,
    0,
  );
}
