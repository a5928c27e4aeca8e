/** Messages to the user. They go to stderr, because stdout contains only data. */
import { styleFor } from './style.ts';
import { UsageError } from '../host/world.ts';
import type { World } from '../host/world.ts';

export const printMessage = (world: World, text: string): Promise<void> =>
  world.stderr.write(`${text}\n`);

/** Suggests commands to run next. Prints them only on a terminal. */
export async function suggest(world: World, ...commands: readonly string[]): Promise<void> {
  if (!world.stderr.isTerminal || !world.stdout.isTerminal) return;
  const { dim } = styleFor(world, world.stderr);
  for (const command of commands) await printMessage(world, dim(`next: ${command}`));
}

/**
 * Asks the user to type the name of what will be deleted, such as a topic. Throws UsageError if the answer is wrong.
 * Without a terminal there is no question, and the deletion proceeds.
 */
export async function confirmByName(
  world: World,
  name: string,
  what: string,
  isConfirmed: boolean,
): Promise<void> {
  if (isConfirmed || !world.stdin.isTerminal || !world.stderr.isTerminal) return;
  await world.stderr.write(`${what}\ntype ${name} to confirm: `);
  const answer = await firstLine(world);
  if (answer !== name)
    throw new UsageError(`not confirmed: ${name} was not deleted (--yes skips this question)`);
}

/** Reads a line that the user types. */
export async function firstLine({ stdin }: World): Promise<string> {
  let text = '';
  for await (const chunk of stdin) {
    text += Buffer.from(chunk).toString();
    if (text.includes('\n')) break;
  }
  return (text.split('\n')[0] ?? '').trim();
}

export const plural = (count: number, one: string, many = `${one}s`): string =>
  `${count} ${count === 1 ? one : many}`;

/** Formats bytes with decimal units, such as "1.5 MB". */
export function formatBytes(bytes: number): string {
  const units = ['B', 'kB', 'MB', 'GB', 'TB'];
  let value = bytes;
  let unit = 0;
  while (Math.abs(value) >= 1000 && unit < units.length - 1) {
    value /= 1000;
    unit += 1;
  }
  return unit === 0 ? `${Math.round(value)} B` : `${value.toFixed(1)} ${units[unit]}`;
}
