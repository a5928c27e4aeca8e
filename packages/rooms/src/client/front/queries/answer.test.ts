import { expect, it } from 'vitest';
import { wholeTable } from '../../../queries/selection.ts';
import type { CopyUpdate } from '../../link.ts';
import type { RoomContext } from '../lazy-store.ts';
import { Answer } from './answer.ts';
import { Floors } from './floors.ts';

it.each([
  ['output', 'upgrade the servers'],
  [undefined, 'without this index'],
] as const)('explains why a server of 0.3.0 fails a query by %s', (indexing, expected) => {
  let tell!: (update: Partial<CopyUpdate>) => void;
  const wants = { add: ({ onUpdate }: { onUpdate: typeof tell }) => (tell = onUpdate) };
  const room = { name: 'r', wants } as unknown as RoomContext;
  const answer = new Answer(
    room,
    {} as never,
    't',
    { ...wholeTable(''), fields: ['due'], indexing },
    new Floors({} as never),
    () => {},
  );
  const reason = 'this server has a version of the app without this index of t';
  tell({ isReady: true, failure: { errorName: 'Unavailable', reason } });
  answer.take({ changed: new Set(), takenBack: [], outdated: [], isRestored: false }, Infinity);
  expect(answer.known.loading.error?.message).toContain(expected);
});
