import type { Command } from 'commander';
import { positive } from '../../arguments/arguments.ts';
import { withClientOptions } from '../../connection/connect-options.ts';
import type { TopOptions } from './top.ts';
import type { World } from '../../host/world.ts';
import type { Action } from '../add-commands.ts';

const HELP = `
Examples:
  odradek top
  odradek top --interval 10 --json > rates.jsonl
`;

export function addTopCommand(program: Command, world: World, action: Action): void {
  withClientOptions(program.command('top'))
    .description('show the current rates of topics, groups and brokers until Ctrl-C')
    .option('-i, --interval <seconds>', 'time between two measurements, in seconds', positive, 2)
    .option('-n, --number <n>', 'stop after this many measurements', positive)
    .option(
      '--metrics <url>',
      "URL of the broker's metrics; ignored if the cluster has several brokers (default: http://HOST:9094/metrics on each broker)",
    )
    .addHelpText('after', HELP)
    .action((options: TopOptions) =>
      action(async () => (await import('./top.ts')).top(world, options)),
    );
}
