import { ManualClock } from '@odradek/ports/testing';
import { expect, it } from 'vitest';
import { Restarts } from './restarts.ts';

it('each restart in a row waits longer, until the topic is up to date', () => {
  const clock = new ManualClock();
  const restarts = new Restarts(clock);
  const secondsUntilDue = (topicId: string): number => {
    restarts.add(topicId, { kind: 'topicRecreated', topic: 'list' });
    let seconds = 0;
    for (; restarts.due('list', topicId) === undefined; seconds++) clock.advance(1_000);
    return seconds;
  };
  expect(['a', 'b', 'c', 'd'].map(secondsUntilDue)).toEqual([0, 1, 2, 4]);
  restarts.prune(() => true);
  expect(secondsUntilDue('e')).toBe(0);
});
