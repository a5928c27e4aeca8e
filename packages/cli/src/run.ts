/**
 * Runs a command, and returns its exit code: 0 for success, 1 for failure, and 2 for invalid arguments. If a signal
 * interrupts the command, the exit code is 130 for SIGINT and 143 for SIGTERM.
 */
import { CommanderError } from 'commander';
import { messageOf } from '@odradek/ports/errors';
import { createProgram, isCommand } from './program.ts';
import {
  EXIT_FAILURE,
  EXIT_OK,
  EXIT_USAGE,
  Interrupted,
  OutputClosed,
  UsageError,
} from './host/world.ts';
import type { World } from './host/world.ts';

/** The hidden command that completion scripts call (completion.ts). */
const COMPLETE = 'complete';

export async function run(args: readonly string[], outside: World): Promise<number> {
  const world = withoutColor(args, outside);
  const [first = ''] = args;
  try {
    if (first === COMPLETE)
      return await (
        await import('./commands/completion/completion.ts')
      ).complete(world, args.slice(1));
    if (first === '-v') return await runCommand(['--version'], world);
    // commander's `help` accepts only one command name.
    if (first === 'help' && args.length > 2)
      return await runCommand([...args.slice(1), '--help'], world);
    const other = ALIASES.get(first);
    if (other !== undefined && args[1] !== undefined && !args[1].startsWith('-'))
      throw new UsageError(
        `unknown command ${first}. Use: odradek ${other} ${args.slice(1).join(' ')}`,
      );
    return await (isTopic(first, world) ? runTopic(args, world) : runCommand(args, world));
  } catch (error) {
    return explain(error, world);
  }
}

async function runCommand(args: readonly string[], world: World): Promise<number> {
  const writes: Promise<void>[] = [];
  let exitCode = EXIT_OK;
  const program = createProgram({
    world,
    only: args[0],
    action: async (work) => {
      exitCode = await work();
    },
    output: {
      writeOut: (text) => void writes.push(world.stdout.write(text)),
      writeErr: (text) => void writes.push(world.stderr.write(text)),
    },
  });
  try {
    await program.parseAsync(args, { from: 'user' });
    await Promise.all(writes);
    return exitCode;
  } catch (error) {
    await Promise.allSettled(writes);
    throw error;
  }
}

/** Command names of similar tools, with the corresponding command of odradek. */
const ALIASES: ReadonlyMap<string, string> = new Map([
  ['consume', 'tail'],
  ['read', 'tail'],
  ['send', 'produce'],
  ['publish', 'produce'],
  ['write', 'produce'],
]);

/**
 * `odradek NAME` reads the topic NAME, or produces to it if stdin is a pipe, as kcat does. The topic must exist, so
 * that a misspelled command does not create one.
 */
async function runTopic(args: readonly string[], world: World): Promise<number> {
  if (world.stdin.isTerminal) return runCommand(['tail', ...args], world);
  try {
    return await runCommand(['produce', ...args, '--no-create'], world);
  } catch (error) {
    if ((error as { readonly errorName?: unknown }).errorName !== 'UNKNOWN_TOPIC_OR_PARTITION')
      throw error;
    throw new UsageError(
      `${args[0]} is neither a command nor a topic. To create the topic: odradek produce ${args[0]}`,
    );
  }
}

/** True if the word is not a command, and commander finds no similar command. */
function isTopic(word: string, world: World): boolean {
  if (word === '' || word.startsWith('-') || isCommand(word)) return false;
  let complaint = '';
  const program = createProgram({
    world,
    action: () => Promise.resolve(),
    output: { writeOut: () => {}, writeErr: (text) => (complaint += text) },
  });
  try {
    program.parse([word], { from: 'user' });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
  }
  return !complaint.includes('Did you mean');
}

/** Treats --no-color like the environment variable NO_COLOR. */
function withoutColor(args: readonly string[], world: World): World {
  const end = args.indexOf('--');
  const own = end < 0 ? args : args.slice(0, end);
  if (!own.includes('--no-color')) return world;
  return { ...world, environment: { ...world.environment, NO_COLOR: '1' } };
}

async function explain(error: unknown, world: World): Promise<number> {
  if (error instanceof OutputClosed) return EXIT_OK;
  if (error instanceof Interrupted) return error.exitCode;
  // commander has already printed the message.
  if (error instanceof CommanderError) return error.exitCode === 0 ? EXIT_OK : EXIT_USAGE;
  const message = messageOf(error);
  await world.stderr.write(`odradek: ${message}\n`).catch(() => {});
  if (error instanceof UsageError) return EXIT_USAGE;
  return isUsage(error) ? EXIT_USAGE : EXIT_FAILURE;
}

/** Errors for an invalid configuration. They are recognised by name, because only `up` loads their classes. */
const isUsage = (error: unknown): boolean =>
  error instanceof Error && ['BrokerConfigError', 'ConfigSourceError'].includes(error.name);
