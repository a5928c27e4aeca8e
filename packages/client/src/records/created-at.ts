/**
 * A broker's retention goes by the timestamps of records. So an outbox gives a record the server's time if the record
 * has waited, or if the clock of the device is wrong. The record's own time then travels in its last header. This
 * module writes and reads that header.
 */
import type { HeaderInput } from '@odradek/protocol';
import { utf8Decode, utf8Encode } from '@odradek/protocol/core';

/** The value is the number of milliseconds since 1970, in decimal digits. */
const CREATED_HEADER = 'odradek.created.ms';

interface Dated<Header> {
  readonly timestampMs: number;
  readonly headers: readonly Header[];
}

export const createdHeader = (timestampMs: number): HeaderInput => ({
  key: CREATED_HEADER,
  value: utf8Encode(String(timestampMs)),
});

/** Returns the time and the headers with which a record was published. `sentAtMs` is the timestamp that replaced it. */
export function asCreated<Header extends HeaderInput>({
  timestampMs,
  headers,
}: Dated<Header>): Dated<Header> & { readonly sentAtMs?: number } {
  const last = headers.at(-1);
  const text = last?.key === CREATED_HEADER && last.value ? utf8Decode(last.value) : '';
  return /^-?\d{1,16}$/.test(text)
    ? { timestampMs: Number(text), headers: headers.slice(0, -1), sentAtMs: timestampMs }
    : { timestampMs, headers };
}
