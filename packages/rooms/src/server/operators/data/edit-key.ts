/**
 * Each edit has an idempotency key, because peers repeat a call when its room moves. The log stores that key. An edit keeps the
 * row's author, so only the key tells it from that author's own writes.
 */
import type { Random } from '@odradek/ports';
import { uuidFromBytes, uuidToBase64 } from '@odradek/protocol/core';
import { keyedWriterOf, type LogRecord } from '../../log/log-record.ts';

const PREFIX = 'odradek.console.';

export const newEditKey = (random: Random): string =>
  PREFIX + uuidToBase64(uuidFromBytes(random.bytes(16)));

export const isOfOperator = ({ writer }: LogRecord): boolean =>
  writer?.startsWith(keyedWriterOf(PREFIX)) ?? false;
