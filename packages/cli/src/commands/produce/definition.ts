import { Option } from 'commander';
import type { Command } from 'commander';
import { collect, integer, oneOf } from '../../arguments/arguments.ts';
import { withConnectOptions } from '../../connection/connect-options.ts';
import type { ProduceOptions } from './produce.ts';
import { ACKS, CODECS } from '../../arguments/producer-options.ts';
import type { SourceFormat } from './record-source.ts';
import type { World } from '../../host/world.ts';
import type { Action } from '../add-commands.ts';

const FORMATS: readonly SourceFormat[] = ['text', 'bytes', 'json', 'ndjson'];

const HELP = `
Text must be UTF-8, or UTF-16 with a byte order mark, as PowerShell writes it. Other encodings are
refused. With --format bytes, the bytes between line feeds are sent unchanged.

With --format json, the input is one object per line, or a single array of objects. Each object is a
record, in the form that \`odradek tail --json\` prints:
  {"key": "a", "value": {"any": "JSON"}, "headers": {"name": "text"}, "timestamp": 1700000000000}
Binary data is base64 in keyBase64 and valueBase64. "value": null is a tombstone.

Examples:
  echo hello | odradek produce greetings
  odradek produce users -k : < users.txt                 lines of key:value
  odradek produce users --key 42 --tombstone             delete key 42 from a compacted topic
  odradek tail orders -o earliest -e --json | odradek produce copy --format json
`;

export function addProduceCommand(program: Command, world: World, action: Action): void {
  withConnectOptions(program.command('produce <topic>'))
    .description('send each line of stdin as a record')
    .addOption(
      new Option(
        '--format <format>',
        'format of stdin: text, bytes (unchanged lines) or json (default: text)',
      ).argParser(oneOf(FORMATS)),
    )
    .option('-k, --key-separator <text>', 'text between key and value in each line')
    .option('--key <text>', 'key of all records')
    .option('-H, --header <name=value>', 'header of all records; repeatable', collect)
    .option(
      '-p, --partition <n>',
      'partition of all records (default: chosen by key, or at random without a key)',
      integer,
    )
    .option(
      '-z, --compression <codec>',
      `compression: ${CODECS.join(', ')} (default: none)`,
      oneOf(CODECS),
    )
    .option(
      '-a, --acks <acks>',
      'replicas that acknowledge a record: all (in sync), 1 (the leader), 0 (none) (default: all)',
      oneOf(ACKS),
    )
    .option('-Z, --null-values', 'send empty values as null: a tombstone in a compacted topic')
    .option('--tombstone', 'send one record with --key and without a value; do not read stdin')
    .option('--no-create', 'fail if the topic does not exist')
    .option('--json', 'print partition and offset of the sent batches as JSON, one object per line')
    .addHelpText('after', HELP)
    .action((topic: string, options: ProduceOptions) =>
      action(async () => (await import('./produce.ts')).produce(world, topic, options)),
    );
}
