/** Encodes the value that an operator has entered. It is in the stored form, which is the input of the schema. */
import { withVersion, type Valued } from '@odradek/client/versions';
import { utf8Encode } from '@odradek/protocol/core';
import type { AnyTopic } from '../../../app/rules.ts';
import { copyOfJson } from '../../../records/json.ts';
import { RESERVED_HEADERS } from '../../../records/keys.ts';
import { parse } from '../../admission/decode.ts';
import { withNumbersOf } from '../../admission/exact-numbers.ts';
import { isJson } from '../../admission/validate-form.ts';
import { jsonIn } from '../../../files/find-references.ts';
import type { LogRecord } from '../../log/log-record.ts';
import { inTime } from '../../waiting.ts';
import type { RoomTable } from './room-table.ts';

/** Rejects with `SchemaMismatch`. The result still has to pass the gate. */
export async function editedContent(
  { services, table }: RoomTable,
  value: unknown,
  replaced: LogRecord | undefined,
): Promise<Valued> {
  if (value === null) return { value, headers: [] };
  const ofApp = replaced?.headers.filter(
    ({ key }) => !key.toLowerCase().startsWith(RESERVED_HEADERS),
  );
  const bytes = await inTime(
    services.clock,
    services.app.limits.ruleTimeoutMs,
    encoded(table, value),
  );
  // The console has got long numbers rounded.
  const hasNumbers = isJson(table) && jsonIn(replaced?.value) !== undefined;
  return {
    value: hasNumbers ? withNumbersOf(replaced!.value!, bytes) : bytes,
    headers: withVersion(ofApp ?? [], table.version ?? 1),
  };
}

/** The codec stores the schema's defaults, but it drops unknown fields. These are left for the gate to keep or refuse. */
async function encoded(table: AnyTopic, value: unknown): Promise<Uint8Array> {
  const bytes = await table.value.encode(copyOfJson(value));
  return !isJson(table) || hasFieldsOf(value, parse(bytes))
    ? bytes
    : utf8Encode(JSON.stringify(value));
}

const hasFieldsOf = (given: unknown, stored: unknown): boolean =>
  typeof given !== 'object' ||
  given === null ||
  Object.entries(given).every(
    ([name, part]) =>
      Object.hasOwn(Object(stored), name) && hasFieldsOf(part, Object(stored)[name]),
  );
