// Tests that the documentation page of a state machine shows the right comment for each state, and that a state without
// a comment is reported.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { machineComments } from './generate/machine-comments.mjs';
import { statechart } from './generate/statechart.mjs';

const folder = mkdtempSync(join(tmpdir(), 'machine-comments-'));
afterAll(() => rmSync(folder, { recursive: true }));

writeFileSync(
  join(folder, 'member.machine.ts'),
  `/** A member. */
  export const machine = setup({ delays: { /** A delay. */ idle: 1 } }).createMachine({
    states: {
      idle: {},
      leader,
      follower: { states: { /** Waits for the leader. */ waiting: {} } },
      /**
       * The disk
       * has failed.
       *
       * A detail.
       */
      failed: {},
    },
  });`,
);
writeFileSync(
  join(folder, 'member.leading.ts'),
  `/** The header. */
  import 'xstate';
  /** A transition. */
  export const failed = {};
  /** Leads. */
  export const leader = { states: { /** Waits for followers. */ waiting: {} } };`,
);
const comments = machineComments(join(folder, 'member.machine.ts'));

it('finds the header, and a state that another file defines', () => {
  expect(comments.header).toBe('A member.');
  expect(comments.commentOf(['leader'])).toBe('Leads.');
});

it('tells apart states with the same name', () => {
  expect(comments.commentOf(['leader', 'waiting'])).toBe('Waits for followers.');
  expect(comments.commentOf(['follower', 'waiting'])).toBe('Waits for the leader.');
});

it('takes the first paragraph of the state, not the comment of a constant with the same name', () => {
  expect(comments.commentOf(['failed'])).toBe('The disk has failed.');
});

it('names a state without a comment, even if a delay has the same name', () => {
  const machine = createMachine({ initial: 'idle', states: { idle: {}, failed: {} } });
  expect(() => statechart(machine, 'member.machine.ts', comments)).toThrow(
    /add a doc comment to each of these states: idle$/,
  );
});
