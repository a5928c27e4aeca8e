/**
 * Looks up the value of an identifier in a JMS message selector. An identifier names either a JMS header field or an
 * application property of the message.
 */
import type { Field, Message } from '../message/message.ts';
import type { Steps } from '../steps.ts';
import { textOf } from '../values/bytes.ts';
import { isTyped, textIn, type Value } from '../values/value.ts';
import type { Operand } from './tokens.ts';

export type Expression = (message: Message, steps: Steps) => Operand;

/** The engine compares about this many characters of two strings in the time of one step. */
const CHARACTERS_PER_STEP = 32;

const field =
  (name: Field, otherwise: Operand = null): Expression =>
  ({ fields }, steps) =>
    operandOf(fields.get(name), steps) ?? otherwise;

const JMS_HEADERS: ReadonlyMap<string, Expression> = new Map([
  ['JMSMessageID', field('message-id')],
  ['JMSCorrelationID', field('correlation-id')],
  ['JMSType', field('subject')],
  ['JMSPriority', field('priority', 4n)],
  ['JMSTimestamp', field('creation-time', 0n)],
  ['JMSExpiration', field('absolute-expiry-time', 0n)],
  ['JMSXGroupID', field('group-id')],
  ['JMSXGroupSeq', field('group-sequence')],
  ['JMSXUserID', field('user-id')],
  [
    'JMSDeliveryMode',
    ({ fields }) => (fields.get('durable') === true ? 'PERSISTENT' : 'NON_PERSISTENT'),
  ],
]);

export const valueNamed = (name: string): Expression =>
  JMS_HEADERS.get(name) ?? (({ properties }, steps) => operandOf(properties.get(name), steps));

function operandOf(value: Value | undefined, steps: Steps): Operand {
  if (value instanceof Uint8Array) {
    steps.take(2 * value.length);
    return textOf(value) ?? null;
  }
  steps.take((textIn(value)?.length ?? 0) / CHARACTERS_PER_STEP);
  if (!isTyped(value)) return value ?? null;
  if (value.type === 'described' || !('value' in value)) return null;
  const isExact = typeof value.value === 'number' && !['float', 'double'].includes(value.type);
  return isExact ? BigInt(value.value) : value.value;
}
