import { ManualClock } from '@odradek/ports/testing';
import { expect, it } from 'vitest';
import { MetadataImage } from '../../metadata/image.ts';
import { Settings } from '../../config/settings.ts';
import { ClientQuotas } from './client-quotas.ts';
import { ThrottledTime } from './throttled-time.ts';

const alice = { type: 'User', name: 'alice' };

const create = () => {
  const image = new MetadataImage();
  const clock = new ManualClock();
  return {
    image,
    clock,
    quotas: new ClientQuotas({ image, settings: new Settings([], image), clock }),
  };
};

it('request_percentage limits the time for which the broker works, and a wait lasts at most one window', () => {
  const { image, clock, quotas } = create();
  image.quotas.set('user=alice', { request_percentage: 10 });
  const quota = quotas.of(alice, 'shop')!;
  // 10 % of ten seconds.
  expect(quota.worked(1000)).toBe(0);
  expect(quota.worked(50)).toBe(500);
  expect(quota.worked(5000)).toBe(1000);
  clock.advance(11_000);
  expect(quota.worked(1000)).toBe(0);
});

it('a changed quota applies to the next request', () => {
  const { image, quotas } = create();
  expect(quotas.of(alice, 'shop')).toBeUndefined();
  image.quotas.set('user', { producer_byte_rate: 10 });
  expect(quotas.of(alice, 'shop')!.produced(200)).toBe(10_000);
  image.quotas.set('user=alice', { producer_byte_rate: 100 });
  expect(quotas.of(alice, 'shop')!.produced(100)).toBe(0);
  image.quotas.set('user=alice', null);
  image.quotas.set('user', null);
  expect(quotas.of(alice, 'shop')).toBeUndefined();
});

it('the throttled time of clients after the first 200 is counted together', () => {
  const time = new ThrottledTime();
  for (let n = 0; n < 1000; n++) time.add('alice', `client-${n}`, 1);
  expect(time.clients).toHaveLength(201);
  expect(time.clients.at(-1)).toEqual({ user: '(others)', clientId: '(others)', throttledMs: 800 });
});
