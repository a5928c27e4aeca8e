/** Adds an event to a table of the call's topic, within the call's transaction. */
import { utf8Decode } from '@odradek/protocol/utf8';
import type { Table } from '@odradek/rooms';
import type { OutsideCall } from '@odradek/rooms/bridges';
import type { Queryable } from '../pool.ts';
import { EARLIER_PUBLISH } from '../schema/functions.ts';

/** With an earlier `publish` the event would wait for ever, so the statement fails. */
const APPEND = `select odradek.publish($1, $2, null, $3::jsonb, nullif($4, ''), $5) where case when exists (${EARLIER_PUBLISH})
  then ('the schema odradek knows no tables yet: call install() as its owner ' || random())::boolean else true end`;

/** It throws and sends at once if the schema allows, so a forgotten `await` loses neither an error nor the order. */
export function append(
  query: Queryable['query'],
  { room, topic, user }: OutsideCall<unknown>,
  to: Table,
  value: unknown,
): Promise<void> {
  if (!to?.events || to.topic.name !== topic || value == null)
    throw new RangeError(`\`append\` needs a table of ${topic} with \`events: true\`, and a value`);
  const send = (bytes: Uint8Array): Promise<void> => {
    const sent = query(APPEND, [room, to.name, utf8Decode(bytes), user.id, to.version ?? 1]).then(
      () => {},
    );
    // The verdict tells of a failure that the function does not await.
    sent.catch(() => {});
    return sent;
  };
  const encoded = to.value.encode(value, true);
  return encoded instanceof Promise ? encoded.then(send) : send(encoded);
}
