import { BrokerError, SchemaMismatch } from '@odradek/client';
import { messageOf, withPlainMessages } from '@odradek/ports/errors';
import { describe, expect, it } from 'vitest';
import { CAPTURING_CALLS_MAX, CallTracer, errorOfCall } from './call-errors.ts';
import { isOutage } from '../failure-policy.ts';

const PLACE = { method: 'update', room: 'team/1', topic: 'cards', key: 'secret' };
const failLater = (error: unknown) => (): Promise<never> =>
  new Promise((_, reject) => setImmediate(reject, error));

describe('the stack of a failed call', () => {
  const shared = new RangeError('no');
  const call = (tracer: CallTracer): Promise<never> => tracer.run(PLACE, failLater(shared));
  const styles: Record<string, (tracer: CallTracer) => Promise<unknown>> = {
    async awaits(tracer) {
      await call(tracer);
    },
    async awaitsAll(tracer) {
      await Promise.all([call(tracer), call(tracer)]);
    },
    async awaitsCatch(tracer) {
      await call(tracer).catch((error: unknown) => Promise.reject(error));
    },
    returns: (tracer) => call(tracer),
    onlyCatches: (tracer) => new Promise((_, reject) => void call(tracer).catch(reject)),
  };

  async function stylesWithFrame(openCalls: number): Promise<string[]> {
    const tracer = new CallTracer();
    for (let n = 0; n < openCalls; n++) void tracer.run(PLACE, () => new Promise(() => {}));
    const found: string[] = [];
    for (const name of Object.keys(styles)) {
      const error = (await styles[name]!(tracer).catch((it: unknown) => it)) as Error;
      if (new RegExp(`at .*\\b${name} `).test(error.stack!)) found.push(name);
    }
    return found;
  }

  it('has the caller in every style of calling', async () => {
    expect(await stylesWithFrame(0)).toEqual(Object.keys(styles));
  });

  it('has a caller that awaits, while many calls are open', async () => {
    expect(await stylesWithFrame(CAPTURING_CALLS_MAX)).toEqual([
      'awaits',
      'awaitsAll',
      'awaitsCatch',
    ]);
  });
});

describe('the error of a call', () => {
  it('is a copy with the class and the properties of the original', () => {
    const original = Object.freeze(new BrokerError(10, { topic: 'state' }));
    const copy = errorOfCall(original, PLACE) as BrokerError;
    expect(copy).toBeInstanceOf(BrokerError);
    expect({ ...copy }).toEqual({ ...original });
    expect(copy).toMatchObject({ room: 'team/1', topic: 'state', key: 'secret' });
    const cause = [{ message: 'an issue' }];
    expect((errorOfCall(new SchemaMismatch('no', { cause }), PLACE) as Error).cause).toBe(cause);
  });

  it('quotes a bounded part of a key, and its place only once', () => {
    const key = `a"\n\u001b\u009b\u202e${'x'.repeat(1000)}`;
    const place = { ...PLACE, key };
    const error = errorOfCall(errorOfCall(new RangeError('no'), place), place) as Error;
    expect(error.message).toBe(
      `no [update: room "team/1", topic "cards", key "a\\"\\n\\u001b\\u{9b}\\u{202e}${'x'.repeat(94)}"… (1006 characters)]`,
    );
    expect(error).toMatchObject({ key });
  });

  it('keeps its key from those who get it second hand', () => {
    const error = errorOfCall(new RangeError('no'), PLACE) as Error;
    expect(messageOf(error)).toBe('no');
    expect(JSON.stringify(error)).not.toContain('secret');
    const outer = new Error('outer', { cause: error });
    expect(withPlainMessages(error.stack!, outer)).not.toContain('secret');
  });

  it('is no outage because of its key', () => {
    const place = { ...PLACE, key: 'the database is down' };
    expect(isOutage(errorOfCall(new RangeError('no'), place))).toBe(false);
  });
});
