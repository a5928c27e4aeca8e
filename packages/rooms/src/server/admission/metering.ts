/** What a user's writes cost in rates and quotas. The app's own writes count in quotas, but are never refused. */
import type { AnyTopic } from '../../app/rules.ts';
import { shapeOf } from '../../records/json.ts';
import type { Content } from '../../records/room-record.ts';
import type { LogRecord } from '../log/log-record.ts';
import { storedBytesOf } from '../log/sizes.ts';
import type { Refused } from '../log/writes/write.ts';
import type { Services } from '../services.ts';
import { BYTES_PER_RECORD, type Allowance } from '../users/allowance.ts';
import { isJson } from './validate-form.ts';

/** To read so many small rows takes about as long as a small write. */
export const READS_PER_RECORD = 16;

/** So many values of JSON take about as long to parse, check and merge as a small write takes altogether. */
export const VALUES_PER_RECORD = 128;

export interface Payer {
  readonly services: Services;
  readonly allowance: Allowance;
  /** The write counts against the quotas until `release` is called. */
  onReserved(release: () => void): void;
}

export interface Replacement {
  /** Undefined for the deletion of a row. */
  readonly content: Content | undefined;
  readonly row: LogRecord | undefined;
}

/** The bytes of the files that a write brings into a room, and of those among them that the writer owns. */
export interface FileGrowth {
  readonly roomBytes: number;
  readonly ownBytes: number;
}

/** In records. */
export const workOf = (topic: AnyTopic, value: Uint8Array): number =>
  value.length / BYTES_PER_RECORD + (isJson(topic) ? shapeOf(value).values / VALUES_PER_RECORD : 0);

/**
 * Takes the rate for values that are stored together, if a page could have sent them at once. Otherwise it returns how
 * long they have to wait, which is Infinity for more than a burst.
 */
export function takeRate(allowance: Allowance, values: readonly Uint8Array[]): number {
  const costs = values.map(({ length }) => Math.max(1, Math.ceil(length / BYTES_PER_RECORD)));
  const last = costs.pop() ?? 1;
  const others = costs.reduce((sum, cost) => sum + cost, 0);
  // The last one may overdraw the allowance, or a large record would never pass a low rate.
  const waitMs = allowance.waitMs('recordsPerSecond', others + 1);
  if (waitMs === 0) allowance.take('recordsPerSecond', others + last);
  return waitMs;
}

export async function reserveSpace(
  payer: Payer,
  room: string,
  userId: string,
  replacements: readonly Replacement[],
  resultBytes = 0,
  files?: FileGrowth,
): Promise<Refused | undefined> {
  const { services, allowance } = payer;
  if (services.quotas === undefined) return undefined;
  const fileBytes = files?.ownBytes ?? 0;
  let roomBytes = resultBytes + (files?.roomBytes ?? 0);
  let userBytes = resultBytes + fileBytes;
  for (const { content, row } of replacements) {
    const bytes = content === undefined ? 0 : storedBytesOf(content);
    const freed = row === undefined ? 0 : storedBytesOf(row);
    roomBytes += bytes - freed;
    userBytes += bytes - (row?.author === userId ? freed : 0);
  }
  // A user above the quota can still delete another's row, with a small result.
  if (roomBytes <= 0 && replacements.every(({ content }) => content === undefined))
    return undefined;
  const reservation = await services.quotas.reserve({
    room,
    userId,
    roomBytes,
    userBytes,
    fileBytes,
    allowance,
  });
  if ('reason' in reservation) return reservation;
  payer.onReserved(reservation);
  return undefined;
}
