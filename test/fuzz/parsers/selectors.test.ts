/** Parses damaged JMS selectors, and applies them to a message with a long property. */
import { AmqpError } from '../../../packages/amqp/src/errors.ts';
import type { Message } from '../../../packages/amqp/src/message/message.ts';
import { parseSelector } from '../../../packages/amqp/src/selector/selector.ts';
import { NO_VALUES, long, type Value } from '../../../packages/amqp/src/values/value.ts';
import { fuzz } from '../harness/fuzz.ts';
import { selectors } from '../inputs/selectors.ts';

const messageWith = (text: string): Message => ({
  fields: new Map([['user-id', new TextEncoder().encode(text)]]),
  properties: new Map<string, Value>([
    ['text', text],
    ['count', long(7)],
    ['gift', true],
  ]),
  annotations: NO_VALUES,
  footer: NO_VALUES,
  body: { kind: 'data', bytes: null },
});

fuzz({
  name: 'the parser of selectors',
  ...selectors,
  // The limit of steps is the same for every selector.
  budget: { processorMs: 200, allocatedBytes: 2 ** 26 },
  run(text) {
    parseSelector(text)?.(messageWith('a'.repeat(text.length)));
    return 'accepted';
  },
  isRefusal: (error) => error instanceof AmqpError && error.kind === 'precondition-failed',
});
