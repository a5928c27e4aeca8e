import type { Command } from 'commander';
import { Option } from 'commander';
import { integer } from '../../arguments/arguments.ts';
import { withClientOptions } from '../../connection/connect-options.ts';
import type { ClientOptions } from '../../connection/connect-options.ts';
import type { UserOptions } from './user.ts';
import type { World } from '../../host/world.ts';
import type { Action } from '../add-commands.ts';
import { examplesHelp } from '../examples.ts';
import { yesOption, type DeleteOptions } from '../shared-options.ts';

const EXAMPLES = [
  'odradek user list',
  'odradek user add alice',
  'odradek user add alice --mechanism SCRAM-SHA-512 < password-file',
  'odradek user password alice',
  'odradek user remove alice',
];

const PASSWORD_HELP = `
The password is asked for at the terminal, or is the first line of stdin.
`;

export function addUserCommands(program: Command, world: World, action: Action): void {
  const user = program
    .command('user')
    .description('list, add and remove users who log in with SCRAM, and change passwords')
    .addHelpText('after', examplesHelp(EXAMPLES));
  const add = (name: string, details = ''): Command =>
    withClientOptions(user.command(name)).addHelpText(
      'after',
      details + examplesHelp(EXAMPLES, `user ${name.split(' ')[0]}`),
    );
  const withPasswordOptions = (command: Command): Command =>
    command
      .addOption(
        new Option('--mechanism <name>', 'allow only this mechanism (default: both)').choices([
          'SCRAM-SHA-256',
          'SCRAM-SHA-512',
        ]),
      )
      .option(
        '--iterations <n>',
        'number of iterations of the password hash, from 4096 to 16384 (default: 4096)',
        integer,
      );

  add('list')
    .alias('ls')
    .description('list users with their mechanisms')
    .action((options: ClientOptions) =>
      action(async () => (await import('./user.ts')).list(world, options)),
    );

  withPasswordOptions(add('add <name>', PASSWORD_HELP))
    .description('create a user')
    .action((name: string, options: UserOptions) =>
      action(async () => (await import('./user.ts')).add(world, name, options)),
    );

  withPasswordOptions(add('password <name>', PASSWORD_HELP))
    .description('change the password of a user')
    .action((name: string, options: UserOptions) =>
      action(async () => (await import('./user.ts')).password(world, name, options)),
    );

  add('remove <name...>')
    .description('delete users, and end their sessions')
    .addOption(yesOption())
    .action((names: readonly string[], options: DeleteOptions) =>
      action(async () => (await import('./user.ts')).remove(world, names, options)),
    );
}
