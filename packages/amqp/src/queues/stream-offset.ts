/**
 * Parses the position at which an AMQP consumer wants to start reading a topic. The accepted values are the same as for
 * RabbitMQ's streams, for example `first`, `next` or an offset.
 */
import { AmqpError } from '../errors.ts';
import { isTyped, numberIn, textIn, type Value } from '../values/value.ts';
import type { Start } from './topic-feed.ts';

/** The header or annotation with the offset of a message. */
export const STREAM_OFFSET = 'x-stream-offset';

const UNIT_MS: Readonly<Record<string, number>> = {
  s: 1_000,
  m: 60_000,
  h: 3_600_000,
  D: 86_400_000,
  M: 30 * 86_400_000,
  Y: 365 * 86_400_000,
};

export function startOf(value: Value, nowMs: number): Start {
  const text = textIn(value);
  if (text === 'first') return 'earliest';
  if (text === 'next') return 'latest';
  if (text === 'last') return 'last';
  const [, count, unit] = /^(\d+)([smhDMY])$/.exec(text ?? '') ?? [];
  if (unit !== undefined)
    return { timestampMs: Math.max(0, nowMs - Number(count) * UNIT_MS[unit]!) };
  const number = numberIn(value);
  if (number === undefined || !Number.isSafeInteger(number) || number < 0)
    throw new AmqpError(
      'precondition-failed',
      'the start must be first, last, next, an offset, a timestamp, or an age such as 10m',
    );
  return isTyped(value) && value.type === 'timestamp'
    ? { timestampMs: number }
    : { offset: number };
}
