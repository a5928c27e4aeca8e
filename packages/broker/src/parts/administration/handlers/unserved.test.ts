/** Tests that the broker answers requests for unsupported APIs with the error UNSUPPORTED_VERSION. */
import { ErrorCode, defaultOf, type Message, type fields } from '@odradek/protocol';
import { expect, it } from 'vitest';
import { startTestBroker } from '../../../testing/test-broker.ts';
import { unservedHandlers } from './unserved.ts';

type Fields = Readonly<Record<string, unknown>>;

/** A request with one element in each list, so that the response contains errors for these elements. */
const askedOf = (shape: fields.Shape): Fields =>
  Object.fromEntries(
    Object.entries(shape).map(([name, field]) => {
      const { kind } = field;
      if (kind.type !== 'array') return [name, defaultOf(field)];
      const { element } = kind;
      return [name, [element.type === 'struct' ? askedOf(element.shape) : zeroOf(element.type)]];
    }),
  );

const zeroOf = (type: string): unknown => (type === 'string' ? 'x' : 0);

const errorsIn = (answer: unknown): unknown[] =>
  Object.entries(answer as Fields).flatMap(([name, value]) =>
    name === 'errorCode'
      ? [value]
      : typeof value === 'object' && value !== null && !(value instanceof Uint8Array)
        ? errorsIn(value)
        : [],
  );

const cases = unservedHandlers.flatMap((it) => {
  const [min, max] = it.versions;
  return Array.from({ length: max - min + 1 }, (_, at) => ({ ...it, version: min + at }));
});

it.each(cases)('$name v$version fails with UNSUPPORTED_VERSION', async (handler) => {
  const { connect, stop } = await startTestBroker();
  const client = connect();
  const api = { request: handler.request, response: handler.response as Message };
  const answer = await client.request(
    api,
    handler.version,
    askedOf(handler.request.shape()) as never,
  );
  const errors = errorsIn(answer);
  expect(errors.length).toBeGreaterThan(0);
  expect(new Set(errors)).toEqual(new Set([ErrorCode.UNSUPPORTED_VERSION]));
  await stop();
});
