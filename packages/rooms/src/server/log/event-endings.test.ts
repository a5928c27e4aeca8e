import { expect, it } from 'vitest';
import { deletedEventKeyOf } from './event-endings.ts';

it('names the deletion of an event as the stores of 65d5e2a2 have it', () => {
  expect(deletedEventKeyOf('\x1fcomments\x1f00000000a00k3x9z0q1m')).toBe('\n#comments/k3x9z0q1m');
  expect(deletedEventKeyOf('\x1fcomments\x1fan ordinary key')).toBeUndefined();
});
