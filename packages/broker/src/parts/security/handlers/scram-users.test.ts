import { webcrypto } from 'node:crypto';
import {
  ErrorCode,
  alterUserScramCredentialsRequest,
  alterUserScramCredentialsResponse,
  describeUserScramCredentialsRequest,
  describeUserScramCredentialsResponse,
} from '@odradek/protocol';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { startTestBroker, type TestBroker, type TestClient } from '../../../testing/test-broker.ts';

const ALTER = {
  request: alterUserScramCredentialsRequest,
  response: alterUserScramCredentialsResponse,
};
const DESCRIBE = {
  request: describeUserScramCredentialsRequest,
  response: describeUserScramCredentialsResponse,
};
const [SHA_256, SHA_512] = [1, 2];

let broker: TestBroker;
let client: TestClient;
beforeAll(async () => {
  broker = await startTestBroker();
  client = broker.connect();
});
afterAll(() => broker.stop());

const upsertion = (name: string, changes: object = {}) => ({
  name,
  mechanism: SHA_256,
  iterations: 4096,
  salt: webcrypto.getRandomValues(new Uint8Array(16)),
  saltedPassword: webcrypto.getRandomValues(new Uint8Array(32)),
  ...changes,
});
const alter = async (
  upsertions: readonly object[],
  deletions: readonly { name: string; mechanism: number }[] = [],
) => {
  const { results } = await client.request(ALTER, 0, { deletions, upsertions } as never);
  return Object.fromEntries(results.map((it) => [it.user, it.errorCode]));
};
const users = async (names: readonly string[] | null = null) => {
  const asked = names && names.map((name) => ({ name }));
  const { results } = await client.request(DESCRIBE, 0, { users: asked });
  return results.map(({ user, errorCode, credentialInfos }) => [
    user,
    errorCode || credentialInfos.map(({ mechanism, iterations }) => `${mechanism}:${iterations}`),
  ]);
};

describe('SCRAM users', () => {
  it('are created, changed and deleted', async () => {
    const { NONE, RESOURCE_NOT_FOUND, DUPLICATE_RESOURCE } = ErrorCode;
    expect(await users()).toEqual([]);
    // Names that would be invalid paths.
    expect(await alter([upsertion('a/b'), upsertion('..'), upsertion('Käse 🧀')])).toEqual({
      'a/b': NONE,
      '..': NONE,
      'Käse 🧀': NONE,
    });
    expect(await alter([upsertion('..', { mechanism: SHA_512, iterations: 5000 })])).toEqual({
      '..': NONE,
    });
    expect(await alter([upsertion('..', { iterations: 6000 })])).toEqual({ '..': NONE });
    expect(await users()).toEqual([
      ['..', ['1:6000', '2:5000']],
      ['Käse 🧀', ['1:4096']],
      ['a/b', ['1:4096']],
    ]);
    const a = { name: 'a/b', mechanism: SHA_256 };
    expect(await alter([], [a, { ...a, mechanism: SHA_512 }])).toEqual({
      'a/b': DUPLICATE_RESOURCE,
    });
    expect(await alter([], [a])).toEqual({ 'a/b': NONE });
    expect(await alter([], [a])).toEqual({ 'a/b': RESOURCE_NOT_FOUND });
    expect(await users(['a/b', '..', 'x', 'x'])).toEqual([
      ['a/b', RESOURCE_NOT_FOUND],
      ['..', ['1:6000', '2:5000']],
      ['x', DUPLICATE_RESOURCE],
    ]);
  });

  it.each([
    [upsertion(''), ErrorCode.UNACCEPTABLE_CREDENTIAL],
    [upsertion('x'.repeat(800)), ErrorCode.UNACCEPTABLE_CREDENTIAL],
    [upsertion('x', { iterations: 4095 }), ErrorCode.UNACCEPTABLE_CREDENTIAL],
    [upsertion('x', { iterations: 16_385 }), ErrorCode.UNACCEPTABLE_CREDENTIAL],
    [upsertion('x', { salt: new Uint8Array(0) }), ErrorCode.UNACCEPTABLE_CREDENTIAL],
    [upsertion('x', { saltedPassword: new Uint8Array(0) }), ErrorCode.UNACCEPTABLE_CREDENTIAL],
    [upsertion('x', { mechanism: 3 }), ErrorCode.UNSUPPORTED_SASL_MECHANISM],
  ])('are refused if invalid, and others in the request are not: %#', async (invalid, code) => {
    expect(await alter([invalid, upsertion('valid')])).toEqual({
      [invalid.name]: code,
      valid: ErrorCode.NONE,
    });
  });

  it('survive a crash', async () => {
    const before = await users();
    broker = await broker.crash();
    client = broker.connect();
    expect(await users()).toEqual(before);
  });
});
