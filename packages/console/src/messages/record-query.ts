/**
 * Parses the URL of the web console's record viewer. The URL specifies which records to show: the topic, the partition,
 * the starting position, the sort order and the filters.
 */
import { recordFilter } from '@odradek/client/filter';
import type { RecordFilter } from '@odradek/client/filter';
import type { Route } from '../routing/route.ts';
import type { StartRequest } from './starting-position.ts';

export const filterFields = ['value', 'key', 'header', 'where'] as const;

export interface RecordQuery extends StartRequest {
  readonly isLive: boolean;
  readonly isNewestFirst: boolean;
  readonly filter: RecordFilter | undefined;
}

/** Throws a RangeError that explains what is invalid. */
export const readQuery = ({ path, query }: Route): RecordQuery => {
  const { partition, offset, time, order, live, key, value, header, where } = query;
  return {
    topic: path[1] ?? '',
    partition: partition === undefined ? undefined : wholeNumber(partition, 'partition'),
    offset: offset === undefined ? undefined : wholeNumber(offset, 'offset'),
    timestampMs: time === undefined ? undefined : timeOf(time),
    isLive: live !== undefined,
    isNewestFirst: order !== 'oldest' || live !== undefined,
    filter: recordFilter({
      ...(key !== undefined && { key }),
      ...(value !== undefined && { value }),
      ...(header !== undefined && { header: [header] }),
      ...(where !== undefined && { where: [where] }),
    }),
  };
};

const wholeNumber = (text: string, name: string): number => {
  const number = Number(text);
  if (!Number.isSafeInteger(number) || number < 0)
    throw new RangeError(`${text} is not a valid ${name}: use a whole number from 0`);
  return number;
};

/** Reads a local time, a time with a time zone, or milliseconds since 1970. */
const timeOf = (text: string): number => {
  const timeMs = /^\d{6,}$/.test(text) ? Number(text) : new Date(text).getTime();
  if (Number.isNaN(timeMs))
    throw new RangeError(`${text} is not a valid time: use the format 2026-03-01T17:00:00`);
  return timeMs;
};
