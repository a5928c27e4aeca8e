/** Tests that the text of others cannot control the terminal, and that a pipe gets it unchanged. */
import { describe, expect, it } from 'vitest';
import { labelFor } from '../commands/up/cluster/log-label.ts';
import { styleFor } from './style.ts';
import { writeTable } from './table.ts';
import { createFakeWorld } from '../testing/fake-world.ts';
import { brokerWith, odradek } from '../testing/run-command.ts';

const HOSTILE = '\u001b]0;title\u0007\r\u007f\u009b2J\u202e\u2066';
const SHOWN = '^[]0;title^G^M\\u007f\\u009b2J\\u202e\\u2066';
const terminals = ['stdout', 'stderr'] as const;

describe('the output to a terminal', () => {
  it.each(terminals)('escapes controls on %s, and keeps other text', async (stream) => {
    const world = createFakeWorld({ terminals });
    await world[stream].write(`${HOSTILE}\tü👩‍💻\n`);
    expect(world.out() + world.err()).toBe(`${SHOWN}\tü👩‍💻\n`);
  });

  it('shows bytes that are not UTF-8, also if two writes would make a control of them', async () => {
    const world = createFakeWorld({ terminals });
    await world.stdout.write(Uint8Array.of(0x9b, 0xc3, 0xbc, 0xe0, 0x82, 0x9b, 0xc2));
    await world.stdout.write(Uint8Array.of(0x9b));
    expect(world.out()).toBe('\\x9bü\\xe0\\x82\\x9b\\xc2\\x9b');
  });

  it("keeps the command's own colours, but not those inside the coloured text", async () => {
    const world = createFakeWorld({ terminals });
    await world.stdout.write(styleFor(world, world.stdout).bold('a\u001b[8mb\u001b[22m'));
    expect(world.out()).toBe('\u001b[1ma^[[8mb^[[22m\u001b[22m');
  });

  it('keeps the columns of a table in line', async () => {
    const world = createFakeWorld({ terminals, environment: { NO_COLOR: '1' } });
    await writeTable(world, ['GROUP', 'LAG'], [['a\u009b', 1]]);
    expect(world.out()).toBe('GROUP    LAG\na\\u009b  1\n');
  });

  it('escapes whatever a broker of `up --cluster` prints', async () => {
    const world = createFakeWorld({ terminals });
    const label = await labelFor(world, 1);
    await world.stderr.write(label(HOSTILE));
    await world.stderr.write(
      label(JSON.stringify({ level: 'warn', time: 0, msg: HOSTILE, clientId: HOSTILE })),
    );
    expect(world.err()).toContain('\u001b[33mWARN');
    expect(world.err().replaceAll(/\u001b\[\d+m|\n/g, '')).toMatch(/^[ -~]+$/);
  });

  it('escapes the message of an error', async () => {
    const { err } = await odradek(['tail', 't', '--format', HOSTILE], {
      terminals,
      broker: brokerWith({ t: 1 }),
    });
    expect(err).toContain(SHOWN);
  });
});

describe('odradek tail', () => {
  const tail = async (args: readonly string[], isTerminal: boolean): Promise<string> => {
    const broker = brokerWith({ t: 1 });
    const record = { key: HOSTILE, value: HOSTILE, headers: { [HOSTILE]: HOSTILE } };
    await odradek('produce t --format json', { broker, stdin: [`${JSON.stringify(record)}\n`] });
    const options = { broker, terminals: isTerminal ? terminals : [] };
    return (await odradek(['tail', 't', '-e', ...args], options)).out;
  };

  it.each([
    [[], '@\n'],
    [['--key-separator', '='], '@=@\n'],
    [['--format', '%k %h %s'], '@ @=@ @'],
    // These controls are the user's own.
    [['--format', '\\x1b[1m%s\\r'], '\u001b[1m@\r'],
  ])('%j is escaped on a terminal, and exact in a pipe', async (args, pattern) => {
    expect(await tail(args, true)).toBe(pattern.replaceAll('@', SHOWN));
    expect(await tail(args, false)).toBe(pattern.replaceAll('@', HOSTILE));
  });

  it('--json is the same JSON on a terminal, without controls', async () => {
    const text = await tail(['--json'], true);
    expect(text).toMatch(/^[ -~]+\n$/);
    expect(JSON.parse(text)).toMatchObject({ key: HOSTILE, value: HOSTILE });
  });

  it('--format hex has no controls', async () => {
    expect(await tail(['--format', 'hex'], true)).not.toMatch(/[\u001b\u009b\u202e]/);
  });
});
