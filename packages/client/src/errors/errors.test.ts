/** Tests the error classes of the client: which errors are retriable, and what their messages contain. */
import { describe, expect, it } from 'vitest';
import { ErrorCode, errorInfo } from '@odradek/protocol';
import { BrokerError, NoBrokerReachable, check, formatEndpoint, isRetriable } from './errors.ts';

/** The error codes that the Java client of Kafka 4.2 treats as retriable. */
const RETRIABLE = [
  2, 3, 5, 6, 7, 9, 13, 14, 15, 16, 19, 20, 41, 51, 56, 70, 71, 72, 74, 75, 78, 80, 83, 84, 88, 89,
  100, 103, 106, 122, 123, 133,
];
const codes = Object.entries(ErrorCode).filter(([, code]) => code !== ErrorCode.NONE);

describe("a broker's error", () => {
  it.each(codes)('%s has its name, and is retriable as in Kafka', (name, code) => {
    const error = new BrokerError(code, { topic: 't', partition: 1, broker: 'b:9092' });
    expect(error).toMatchObject({
      name: 'BrokerError',
      code,
      errorName: name,
      retriable: RETRIABLE.includes(code),
      topic: 't',
      partition: 1,
      broker: 'b:9092',
    });
    expect(error.retriable).toBe(errorInfo(code).retriable);
    expect(error.message).toMatch(new RegExp(`^t-1: .*${name}`));
  });

  it("has a message with the broker's text and the topic or API", () => {
    expect(new BrokerError(3, { api: 'CreateTopics', detail: 'no, thanks' }).message).toBe(
      'CreateTopics: no, thanks (UNKNOWN_TOPIC_OR_PARTITION)',
    );
    expect(new BrokerError(3, { topic: 't', retriable: false }).retriable).toBe(false);
    expect(() => check(3, { topic: 't' })).toThrow('t: ');
    expect(() => check(0)).not.toThrow();
  });

  it('can have a code that this client does not know', () => {
    const error = new BrokerError(9999);
    expect(error.retriable).toBe(false);
    expect(error.message).toContain('9999');
  });
});

describe('errors', () => {
  it('are retriable only if they are marked as retriable', () => {
    expect(isRetriable(new NoBrokerReachable('nobody'))).toBe(true);
    expect(isRetriable(new NoBrokerReachable('a web server', { retriable: false }))).toBe(false);
    expect(isRetriable(new Error('a mistake in the program'))).toBe(false);
  });

  it('write IPv6 addresses in brackets', () => {
    expect(formatEndpoint({ host: '::1', port: 9092 })).toBe('[::1]:9092');
    expect(formatEndpoint({ host: 'localhost', port: 9092 })).toBe('localhost:9092');
  });
});

describe('a batch that a broker refuses as too large', () => {
  const messageFor = (detail: string | null): string =>
    new BrokerError(ErrorCode.MESSAGE_TOO_LARGE, { detail, batchBytes: 2000 }).message;

  it('has its size and the key to look at, if the broker does not name its limit', () => {
    expect(messageFor(null)).toContain("2000 bytes: see the topic's max.message.bytes");
    expect(messageFor('too large')).toMatch(/2000 bytes.*The broker says: too large/);
  });

  it("has the broker's words, if they name the limit", () => {
    expect(messageFor('more than max.message.bytes (9)')).toBe(
      'more than max.message.bytes (9) (MESSAGE_TOO_LARGE)',
    );
  });
});
