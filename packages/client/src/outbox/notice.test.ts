import { expect, it } from 'vitest';
import { latestNotices } from './notice.ts';
import type { Notice } from './notice.ts';

it('a notice that names records is not pushed out by notices that name none', () => {
  const lost = [{ topic: 't', partition: 0, first: 1, last: 2 }];
  const naming: Notice = { kind: 'serverWentBack', message: '', atMs: 0, lost };
  const others = Array.from({ length: 30 }, (_, atMs): Notice => ({
    kind: 'producerExpired',
    message: '',
    atMs,
  }));
  expect(latestNotices([naming, ...others])).toEqual([naming, ...others.slice(-19)]);
});
