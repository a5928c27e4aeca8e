import type { Command } from 'commander';
import { oneOf, positive } from '../../arguments/arguments.ts';
import type { BenchOptions } from './bench.ts';
import { withClientOptions } from '../../connection/connect-options.ts';
import { ACKS, CODECS } from '../../arguments/producer-options.ts';
import type { World } from '../../host/world.ts';
import type { Action } from '../add-commands.ts';
import { examplesHelp } from '../examples.ts';

const HELP = `
Without a topic, the command creates one and deletes it at the end.

With --clients, produce and consume divide the work among several clients. All of them run in this
process, on one thread. Such a run shows how evenly the broker serves them, but not the broker's
highest throughput.
`;
const EXAMPLES = [
  'odradek bench produce --records 1000000 --size 100',
  'odradek bench consume orders --clients 3',
  'odradek bench latency --acks 1',
];

export function addBenchCommands(program: Command, world: World, action: Action): void {
  const bench = program
    .command('bench')
    .description('measure throughput and latency')
    .addHelpText('after', HELP + examplesHelp(EXAMPLES));
  const add = (name: string, records: string): Command =>
    withClientOptions(bench.command(`${name} [topic]`))
      .addHelpText('after', examplesHelp(EXAMPLES, `bench ${name}`))
      .option('-n, --records <n>', `number of records (default: ${records})`, positive)
      .option('-s, --size <bytes>', 'size of a value in bytes', positive, 1024)
      .option('-z, --compression <codec>', `${CODECS.join(', ')} (default: none)`, oneOf(CODECS))
      .option(
        '-a, --acks <acks>',
        'replicas that acknowledge a record: all (in sync), 1 (the leader), 0 (none) (default: all)',
        oneOf(ACKS),
      )
      .option('--partitions <n>', 'partitions of the topic that the command creates', positive, 1)
      .option('--keep', 'keep the topic that the command creates');
  const withClients = (command: Command): Command =>
    command
      .option('-c, --clients <n>', 'clients that share the work', positive, 1)
      .option('--batch <n>', 'records in each call of send', positive, 100);

  withClients(add('produce', '100000'))
    .description('measure how fast records are sent and acknowledged')
    .action((topic: string | undefined, options: BenchOptions) =>
      action(async () => (await import('./produce.ts')).benchProduce(world, topic, options)),
    );
  withClients(add('consume', 'all of the topic, or 100000 in a new topic'))
    .description(
      'measure how fast records are read; if no topic is given, create and fill one first',
    )
    .action((topic: string | undefined, options: BenchOptions) =>
      action(async () => (await import('./consume.ts')).benchConsume(world, topic, options)),
    );
  add('latency', '1000')
    .description(
      'send one record at a time, and measure the time until it is acknowledged and until a consumer has it',
    )
    .action((topic: string | undefined, options: BenchOptions) =>
      action(async () => (await import('./latency.ts')).benchLatency(world, topic, options)),
    );
}
