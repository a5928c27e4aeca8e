/**
 * Decodes damaged frames of AMQP 1.0 and AMQP 0-9-1. An accepted message is also stored as a record, read again and
 * encoded for consumers of both versions.
 */
import { utf8Encode } from '@odradek/protocol';
import { Input } from '../../../packages/amqp/src/connection/input.ts';
import { AmqpError } from '../../../packages/amqp/src/errors.ts';
import { fromRecord } from '../../../packages/amqp/src/message/from-record.ts';
import type { Message } from '../../../packages/amqp/src/message/message.ts';
import { toRecord } from '../../../packages/amqp/src/message/to-record.ts';
import { bodySizeOf, readContent, writeContent } from '../../../packages/amqp/src/v091/content.ts';
import { readMethod } from '../../../packages/amqp/src/v091/frames.ts';
import { readFrame } from '../../../packages/amqp/src/v1/frames.ts';
import { readMessage } from '../../../packages/amqp/src/v1/read-message.ts';
import { writeMessage } from '../../../packages/amqp/src/v1/write-message.ts';
import { ByteWriter } from '../../../packages/amqp/src/values/bytes.ts';
import { atOnce } from '../../../packages/amqp/src/values/pace.ts';
import { fuzz } from '../harness/fuzz.ts';
import type { Outcome } from '../harness/target.ts';
import { headers, methods } from '../inputs/amqp-091.ts';
import { frame, frameBodies, messages } from '../inputs/amqp-1.ts';

const ROUNDS = 250;
const isRefusal = (error: Error): boolean =>
  error instanceof AmqpError && error.kind !== 'internal';

/** A stored record must reach its consumers, so no error is a refusal here. */
function deliver(record: Parameters<typeof fromRecord>[0]): Outcome {
  try {
    const message = fromRecord(record);
    atOnce(writeMessage(message));
    writeContent(new ByteWriter(), 1, 4096, message);
    return 'accepted';
  } catch (cause) {
    throw new Error('a stored message cannot be delivered', { cause });
  }
}

const pass = (message: Message): Outcome =>
  deliver(toRecord(message) as Parameters<typeof deliver>[0]);

fuzz(
  {
    name: 'the frames of AMQP 1.0',
    ...frameBodies,
    sizeMax: 127 * 1024,
    budget: { allocatedBytesPerByte: 200 },
    run(body) {
      const input = new Input();
      input.push(frame(body));
      return readFrame(input) === undefined ? 'refused' : 'accepted';
    },
    isRefusal,
  },
  ROUNDS,
);

/** The four conversions of a message each allocate a few objects for an item. A slow machine needs 10 ms for each KiB. */
const budget = { allocatedBytesPerByte: 2_000, processorMsPerKib: 12 };

fuzz(
  {
    name: 'the messages of AMQP 1.0',
    ...messages,
    budget,
    sizeMax: 60_000,
    run: (bytes) => pass(atOnce(readMessage(bytes)).message),
    isRefusal,
  },
  ROUNDS,
);

fuzz(
  {
    name: 'the methods of AMQP 0-9-1',
    ...methods,
    run: (bytes) => (readMethod(bytes), 'accepted'),
    isRefusal,
  },
  ROUNDS,
);

fuzz(
  {
    name: 'the content headers of AMQP 0-9-1',
    ...headers,
    budget,
    sizeMax: 60_000,
    run: (bytes) => (bodySizeOf(bytes), pass(readContent(bytes, utf8Encode('body')))),
    isRefusal,
  },
  ROUNDS,
);
