import { describe, expect, it } from 'vitest';
import { isHost } from './host.ts';

describe('a host from a client', () => {
  it.each([
    'kafka_1.example.',
    'bücher.example',
    '10.0.0.7',
    '::1',
    '[::ffff:10.0.0.7]',
    '[fe80::1%eth0]',
  ])('can be %j', (host) => expect(isHost(host)).toBe(true));

  it.each([
    '',
    'a/b',
    'a@b',
    'a#',
    'a?',
    'a\\b',
    'a\0b',
    'a\tb',
    'a\n',
    'a:1',
    '[::1]/x',
    '[a]',
    '%61',
  ])('cannot be %j', (host) => expect(isHost(host)).toBe(false));
});
