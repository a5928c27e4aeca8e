import { Option, type Command } from 'commander';
import type { World } from '../../host/world.ts';
import type { Action } from '../add-commands.ts';
import type { NewOptions } from './new.ts';
import { TEMPLATES } from './templates.ts';

const HELP = `
<directory> must be missing or empty. Without --template, the command asks. The app depends on
Odradek in the way that this command was installed: by the same git address or version. If that
source, or --odradek, is on this machine, the app gets a copy in vendor/, and so can be moved.

Templates:
${Object.entries(TEMPLATES)
  .map(([name, summary]) => `  ${name.padEnd(13)}${summary}`)
  .join('\n')}

Examples:
  odradek new chat --template team-chat
`;

export function addNewCommand(program: Command, world: World, action: Action): void {
  program
    .command('new')
    .description('write a working web app, whose `npm run dev` starts page and broker')
    .argument('<directory>', 'folder for the app')
    .addOption(new Option('-t, --template <name>', 'which app').choices(Object.keys(TEMPLATES)))
    .option('--odradek <dependency>', 'where the app gets Odradek from, as package.json spells it')
    .addHelpText('after', HELP)
    .action((directory: string, options: NewOptions) =>
      action(async () => (await import('./new.ts')).newApp(world, directory, options)),
    );
}
