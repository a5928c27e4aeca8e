import { SchemaMismatch } from '@odradek/client';
import { expect, it } from 'vitest';
import { isOutage } from './failure-policy.ts';

const errorWith = (fields: object): Error => Object.assign(new Error('no'), fields);
const ring = new Error('a ring');
ring.cause = ring;

it.each([
  new TypeError('fetch failed'),
  new Error('Connection terminated unexpectedly'),
  new Error('timeout exceeded when trying to connect'),
  new Error('a wrapper', { cause: new AggregateError([errorWith({ code: 'ECONNREFUSED' })]) }),
  errorWith({ code: '57P03' }),
  errorWith({ code: '25006' }),
  errorWith({ code: '55P03' }),
  errorWith({ name: 'MongoServerSelectionError' }),
  errorWith({ status: 503 }),
  errorWith({ retriable: true }),
])('takes %s for an outage', (error) => expect(isOutage(error)).toBe(true));

it.each([
  new TypeError("Cannot read properties of null (reading 'connection')"),
  new Error('the poll is closed'),
  new SchemaMismatch('"the database is down" is too long'),
  errorWith({ code: '23505' }),
  errorWith({ code: 'ECONNREFUSED', retriable: false }),
  ring,
  null,
])('takes %s for no outage', (error) => expect(isOutage(error)).toBe(false));
