import { expect, it } from 'vitest';
import { Text } from './text.ts';

it('hides the query of an address, which may have a token', () => {
  const lastError = 'wss://shop.test/bus?t=secret did not answer. Why?';
  expect(new Text().line('offline', { lastError })).toBe(
    'offline lastError="wss://shop.test/bus?(hidden) did not answer. Why?"',
  );
});
