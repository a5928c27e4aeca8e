import { createPatternEngine } from '@odradek/broker/pattern-engine';
import { expect, it } from 'vitest';
import { answerWorkers, askPage } from './patterns-in-page.ts';

it('compares patterns in the page, and tries again after the code could not be loaded', async () => {
  let isOnline = false;
  const answer = answerWorkers(async () => {
    if (!isOnline) throw new Error('offline');
    return createPatternEngine();
  });
  const compare = askPage((_, [port]) => answer(port));
  await expect(compare('w.*', ['words'])).rejects.toThrow('offline');
  isOnline = true;
  expect(await compare('w.*', ['words', 'swords'])).toMatchObject({ matches: [true, false] });
  expect(await compare('(', [])).toMatchObject({ fault: expect.stringContaining('missing') });
});
