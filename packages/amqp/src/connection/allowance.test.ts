import { expect, it } from 'vitest';
import { MODEST_BYTES_MAX as MODEST } from '../limits.ts';
import { Allowance, type Pool } from './allowance.ts';

const newPool = (): Pool => ({
  use: 'links',
  bytesMax: { connection: 8 * MODEST, server: 10 * MODEST },
  bytes: 0,
});

it('limits each connection and the server, but always serves a modest connection', () => {
  const pool = newPool();
  const [first, second, third] = [new Allowance(pool), new Allowance(pool), new Allowance(pool)];
  first.take(8 * MODEST);
  expect(() => first.take(1)).toThrow('the links of this connection');
  second.take(2 * MODEST);
  expect(() => second.take(1)).toThrow('the links of this server');
  third.take(MODEST);
  expect(pool.bytes).toBe(11 * MODEST);
});

it('gives the bytes of a closed connection back once', () => {
  const pool = newPool();
  const allowance = new Allowance(pool);
  allowance.take(100);
  allowance.close();
  allowance.give(100);
  expect(pool.bytes).toBe(0);
});
