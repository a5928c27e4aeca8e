import { Option, type Command } from 'commander';
import { positive } from '../../arguments/arguments.ts';
import { withClientOptions } from '../../connection/connect-options.ts';
import type { World } from '../../host/world.ts';
import type { Action } from '../add-commands.ts';
import { examplesHelp } from '../examples.ts';
import type { ListOptions, RetryOptions } from './actor.ts';

const EXAMPLES = [
  'odradek actor list',
  'odradek actor list order --state shipping.packed',
  'odradek actor list order --needs-retry',
  'odradek actor retry order --state charging',
  'odradek actor retry order 42 43',
];

const STATE_HELP = 'only the actors in this state, such as shipping or shipping.packed';

const work = () => import('./actor.ts');

export function addActorCommands(program: Command, world: World, action: Action): void {
  const actor = program
    .command('actor')
    .description('list durable actors by state, and retry what they have set aside')
    .addHelpText('after', examplesHelp(EXAMPLES));
  const add = (name: string): Command =>
    withClientOptions(actor.command(name))
      .option('--state <state>', STATE_HELP)
      .addHelpText('after', examplesHelp(EXAMPLES, `actor ${name.split(' ')[0]}`));

  add('list [kind]')
    .alias('ls')
    .description('list the actors of a kind, or of all kinds')
    .addOption(new Option('--status <status>', 'only these').choices(['active', 'done']))
    .option('--needs-retry', 'only those with a timer or a promise that was set aside')
    .option('--waiting', 'only those that wait for a host with another version')
    .option('-n, --limit <n>', 'list at most this many', positive)
    .action((kind: string | undefined, options: ListOptions) =>
      action(async () => (await work()).list(world, kind, options)),
    );

  add('retry <kind> [id...]')
    .description(
      'run the timers and promises again that were set aside; without ids, in all actors',
    )
    .action((kind: string, ids: readonly string[], options: RetryOptions) =>
      action(async () => (await work()).retry(world, kind, ids, options)),
    );
}
