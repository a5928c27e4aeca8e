/** The rows of the scenario `row-cost`. Each has a number, which decides its key and its values. */

/** BENCH_ROWS makes a trial shorter. It needs at least 10,000. */
export const ROWS = Number(process.env['BENCH_ROWS'] ?? 200_000);
export const INDEXES = { byState: ['state', 'modified'], byAssignee: ['assignee', 'modified'] };
/** The 50 open issues that were changed last. */
export const QUERY = {
  index: 'byState',
  where: { state: 'open' },
  order: 'desc',
  limit: 50,
} as const;

const STATES = ['open', 'doing', 'done'];
const ASSIGNEES = 500;

export type Change = 'insert' | 'update';

export interface Issue {
  readonly key: string;
  readonly value: {
    readonly title: string;
    readonly state: string;
    readonly assignee: string;
    readonly modified: number;
  };
}

/** Maps neighbouring numbers to unrelated ones of 32 bits. No two get the same result. */
function scatter(number: number): number {
  let bits = number;
  for (let round = 0; round < 3; round++) bits = Math.imul(bits ^ (bits >>> 15), 0x9e3779b1);
  return (bits ^ (bits >>> 15)) >>> 0;
}

const hex = (number: number): string => number.toString(16).padStart(8, '0');

/**
 * Returns what the write at `position` stores. The inserts write each row once. The updates choose their rows at random,
 * and move them in both indexes.
 */
export function issueAt(change: Change, position: number): Issue {
  const number = change === 'insert' ? position : scatter(position) % ROWS;
  const version = change === 'insert' ? 0 : 1;
  return {
    key: `${hex(scatter(number))}-${hex(scatter(~number))}`,
    value: {
      title: `Issue ${number} `.padEnd(180, 'some words '),
      state: STATES[scatter(number + version) % STATES.length]!,
      assignee: `user${scatter(number) % ASSIGNEES}`,
      modified: version * ROWS + number,
    },
  };
}
