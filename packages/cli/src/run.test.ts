import { FakeBroker } from '@odradek/client/testing';
import { describe, expect, it } from 'vitest';
import { run } from './run.ts';
import { createFakeWorld } from './testing/fake-world.ts';
import type { FakeWorldOptions } from './testing/fake-world.ts';
import { brokerWith, odradek } from './testing/run-command.ts';

describe('odradek', () => {
  it('prints its version and its help to stdout', async () => {
    expect(await odradek('--version')).toEqual({ exitCode: 0, out: '1.2.3\n', err: '' });
    const help = await odradek('--help');
    expect(help).toMatchObject({ exitCode: 0, err: '' });
    for (const name of ['up', 'topic', 'produce', 'tail', 'Examples:'])
      expect(help.out).toContain(name);
    expect((await odradek('tail --help')).out).toMatch(
      /default:\s+-10,\s+the last 10\s+records\s+of each partition/,
    );
  });

  it.each([
    ['upp', 'Did you mean up?'],
    ['up --prt 1', 'Did you mean --port?'],
    ['up --port 70000', 'Expected a port from 1 to 65535'],
    ['up --port x', 'Expected a whole number.'],
    ['up --log-level loud', 'Expected one of: debug, info, warn, error, silent'],
    ['topic create', "missing required argument 'topic'"],
    ['topic create t -p 0', 'Expected a whole number above 0'],
    ['topic create t -c nonsense', 'Expected key=value'],
    ['tail t -o yesterday', 'Expected one of: earliest, latest'],
    ['produce t -z rar', 'Expected one of: gzip'],
    ['topic list -b a:b:c', '"a:b:c" is not a broker address'],
  ])('rejects %s with exit code 2 and a message on stderr', async (args, message) => {
    const { exitCode, out, err } = await odradek(args, { broker: new FakeBroker() });
    expect({ exitCode, out }).toEqual({ exitCode: 2, out: '' });
    expect(err).toContain(message);
  });

  it.each<[string, FakeWorldOptions['terminals'], string]>([
    ['reads it if stdin is a terminal', ['stdin', 'stdout'], 'one\n'],
    ['produces to it if stdin is a pipe', [], ''],
  ])('takes an unknown command as the name of a topic, and %s', async (_, terminals, out) => {
    const broker = brokerWith({ greetings: 1 });
    await odradek('produce greetings', { broker, stdin: ['one\n'] });
    const args = terminals?.length ? 'greetings -e' : 'greetings';
    const guessed = await odradek(args, { broker, terminals, stdin: ['two\n'] });
    expect(guessed).toMatchObject({ exitCode: 0, out });
    const all = (await odradek('tail greetings -e', { broker })).out;
    expect(all).toBe(terminals?.length ? 'one\n' : 'one\ntwo\n');
  });

  it('creates no topic for an unknown command', async () => {
    const broker = new FakeBroker();
    const { exitCode, err } = await odradek('status', { broker, stdin: ['x\n'] });
    expect(exitCode).toBe(2);
    expect(err).toContain('odradek produce status');
    expect((await odradek('topic ls', { broker })).out).not.toContain('status');
  });

  it('suggests its own command for a command of a similar tool, and prints the help of a subcommand', async () => {
    expect((await odradek('consume orders -e')).err).toContain('odradek tail orders -e');
    expect((await odradek('help topic create')).out).toBe(
      (await odradek('topic create --help')).out,
    );
    expect((await odradek('-v')).out).toBe('1.2.3\n');
  });

  it('prints colours only on a terminal, and none with --no-color, NO_COLOR or TERM=dumb', async () => {
    const broker = brokerWith({ t: 1 });
    const isColoured = async (args: string, options: FakeWorldOptions): Promise<boolean> =>
      (await odradek(args, { broker, ...options })).out.includes('\u001b[');
    const terminals = ['stdout'] as const;
    expect(await isColoured('topic list', {})).toBe(false);
    expect(await isColoured('topic list', { terminals })).toBe(true);
    expect(await isColoured('topic list --no-color', { terminals })).toBe(false);
    expect(await isColoured('--no-color topic list', { terminals })).toBe(false);
    expect(await isColoured('topic list', { terminals, environment: { NO_COLOR: '1' } })).toBe(
      false,
    );
    expect(await isColoured('topic list', { terminals, environment: { TERM: 'dumb' } })).toBe(
      false,
    );
  });

  it('connects by WebSocket to a ws:// address', async () => {
    const broker = brokerWith({ t: 1 });
    const links: unknown[] = [];
    const world = createFakeWorld({
      host: async (link) => {
        links.push(link);
        return broker.host;
      },
    });
    await broker.clock.runUntil(run(['topic', 'list', '-b', 'ws://h:1/kafka'], world));
    expect(links).toEqual([{ kind: 'websocket', path: '/kafka', secure: false }]);
    expect(world.out()).toContain('t ');
  });

  it('suggests further commands on a terminal', async () => {
    const terminals = ['stdin', 'stdout', 'stderr'] as const;
    const broker = new FakeBroker();
    const { err } = await odradek('topic create t --no-color', { broker, terminals });
    expect(err).toBe('created t\nnext: odradek produce t\nnext: odradek topic describe t\n');
  });

  it('fails immediately with exit code 1 if no broker can be reached', async () => {
    const broker = new FakeBroker();
    broker.isUp = false;
    expect(await odradek('topic list -b nowhere:1', { broker })).toEqual({
      exitCode: 1,
      out: '',
      err: 'odradek: no broker can be reached: nowhere:1 (nowhere:1 refused the connection)\n',
    });
    expect(broker.clock.monotonicMs()).toBeLessThan(1000);
  });
});
