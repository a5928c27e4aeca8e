/**
 * Looks up the value of an identifier in a JMS message selector. An identifier names either a JMS header field or an
 * application property of the message.
 */
import type { Field, Message } from '../message/message.ts';
import { textOf } from '../values/bytes.ts';
import { isTyped, type Value } from '../values/value.ts';
import type { Operand } from './tokens.ts';

export type Expression = (message: Message) => Operand;

const field =
  (name: Field, otherwise: Operand = null): Expression =>
  ({ fields }) =>
    operandOf(fields.get(name)) ?? otherwise;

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
  JMS_HEADERS.get(name) ?? (({ properties }) => operandOf(properties.get(name)));

function operandOf(value: Value | undefined): Operand {
  if (value instanceof Uint8Array) return textOf(value) ?? null;
  if (!isTyped(value)) return value ?? null;
  if (value.type === 'described' || !('value' in value)) return null;
  const isExact = typeof value.value === 'number' && !['float', 'double'].includes(value.type);
  return isExact ? BigInt(value.value) : value.value;
}
