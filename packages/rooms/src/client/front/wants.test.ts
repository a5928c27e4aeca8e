import { expect, it } from 'vitest';
import type { ToSession } from '../link.ts';
import { Wants } from './wants.ts';

it('tells the next session of writes that were stored while there was no link', async () => {
  const wants = new Wants();
  const sent: ToSession[] = [];
  wants.send({ type: 'resume' });
  wants.send({ type: 'stored' });
  wants.attach((messages) => sent.push(...messages));
  await expect.poll(() => sent).toEqual([{ type: 'stored' }]);
});
