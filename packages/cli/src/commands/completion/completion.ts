/**
 * Implements `odradek complete -- WORDS`, which shells call for tab completion. It prints the possible completions of
 * the last word. Commands and options are completed by the package @bomb.sh/tab. The names of topics, groups, apps and
 * rooms are fetched from the broker.
 */
import createTab from '@bomb.sh/tab/commander';
import { Admin } from '@odradek/client';
import type { Command } from 'commander';
import { SHELLS, flushTab } from './script.ts';
import { withCluster } from '../../connection/connect.ts';
import { createProgram } from '../../program.ts';
import { EXIT_OK } from '../../host/world.ts';
import { visible } from '../../output/terminal.ts';
import type { World } from '../../host/world.ts';

/**
 * The broker has only this time to answer, so that the prompt does not hang. If the broker does not answer, no topics
 * and groups are offered, and no message is printed.
 */
const ASK_TIMEOUT_MS = 500;

type Tab = ReturnType<typeof createTab>;

/** `args` are the words of the command line; the last one may be incomplete. */
export async function complete(world: World, args: readonly string[]): Promise<number> {
  const words = args[0] === '--' ? args.slice(1) : [...args];
  const names = await askNames(world, words);
  const program = describeProgram(world);
  const tab = createTab(program);
  offerNames(tab, names);
  tab.parse([...words]);
  await flushTab(world);
  return EXIT_OK;
}

const describeProgram = (world: World): Command =>
  createProgram({
    world,
    action: () => Promise.resolve(),
    output: { writeOut: () => {}, writeErr: () => {} },
  });

interface Names {
  readonly topics: readonly string[];
  readonly groups: readonly string[];
  readonly apps?: readonly string[];
  readonly rooms?: readonly string[];
}

/**
 * commander gives arguments and options a name in the help text, such as `topic` or `group`. By this name, the function
 * finds those for which it offers topics or groups.
 */
function offerNames(tab: Tab, { topics, groups, apps = [], rooms = [] }: Names): void {
  const offer =
    (names: readonly string[]) =>
    (complete: (value: string, description: string) => void): void => {
      for (const name of names) complete(name, '');
    };
  for (const [name, command] of tab.commands) {
    for (const [argument, { variadic }] of command.arguments) {
      const offered = { topic: topics, group: groups, room: rooms }[argument];
      if (offered !== undefined) command.argument(argument, offer(offered), variadic);
    }
    for (const option of command.options.values()) {
      if (option.value === 'topic') option.handler = offer(topics);
      if (option.value === 'group') option.handler = offer(groups);
      if (name.startsWith('room ') && option.value === 'app') option.handler = offer(apps);
      if (option.value === 'room') option.handler = offer(rooms);
    }
    if (name === 'completion') command.argument('shell', offer(SHELLS));
  }
}

const NO_NAMES: Names = { topics: [], groups: [] };

/** Asks the broker only for commands that take names. */
async function askNames(world: World, words: readonly string[]): Promise<Names> {
  const [first = ''] = words;
  if (
    words.length < 2 ||
    ['up', 'doctor', 'completion', 'top', 'user', 'quota', 'tree', 'link'].includes(first)
  )
    return NO_NAMES;
  const brokers = optionIn(words, '--brokers', '-b');
  // Completion asks for no password.
  const silent = { ...world, stdin: { ...world.stdin, isTerminal: false } };
  const asked = withCluster(
    silent,
    { timeout: ASK_TIMEOUT_MS / 1000, ...(brokers !== undefined && { brokers }) },
    async (cluster): Promise<Names> => {
      if (first === 'room') {
        const { namesToComplete } = await import('../room/names.ts');
        return { groups: [], ...(await namesToComplete(cluster, words, optionIn(words, '--app'))) };
      }
      const admin = new Admin(cluster);
      const wantsGroups = first === 'group' || words.includes('-g') || words.includes('--group');
      const [topics, groups] = await Promise.all([
        admin.listTopics(),
        wantsGroups ? admin.listGroups() : [],
      ]);
      return {
        topics: topics.filter(({ isInternal }) => !isInternal).map(({ name }) => name ?? ''),
        // The shell shows these names on its terminal. The names of topics have only harmless characters.
        groups: groups
          .map(({ groupId }) => groupId)
          .filter((it) => visible(it) === it && !/[\t\n]/.test(it)),
      };
    },
  ).catch(() => NO_NAMES);
  return Promise.race([asked, noNamesAfterTimeout()]);
}

const noNamesAfterTimeout = (): Promise<Names> =>
  new Promise((resolve) => setTimeout(() => resolve(NO_NAMES), ASK_TIMEOUT_MS).unref());

function optionIn(words: readonly string[], long: string, short = long): string | undefined {
  const at = words.findIndex((word) => word === short || word === long);
  const joined = words.find((word) => word.startsWith(`${long}=`));
  return joined?.slice(long.length + 1) ?? (at < 0 ? undefined : words[at + 1]);
}
