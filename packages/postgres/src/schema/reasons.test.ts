import { expect, it } from 'vitest';
import { kindOf } from './reasons.ts';

it.each([
  ['it was asked for', 'check'],
  ['public.orders: the options have changed', 'deploy'],
  ['public."a: b": a migration has set the options', 'deploy'],
  ['public.orders: a trigger was changed', 'repair'],
  ['a change of public.orders takes too long', 'repair'],
  ['a later release does not know whether it was asked for', 'repair'],
  ['constructor', 'repair'],
])('takes %j for a %s', (stored, kind) => expect(kindOf(stored)).toBe(kind));
