import { describe, expect, it } from 'vitest';
import { run } from '../../run.ts';
import { createFakeWorld } from '../../testing/fake-world.ts';
import { brokerWith, odradek, reach } from '../../testing/run-command.ts';

describe('odradek tail', () => {
  it.each([
    ['-e -o beginning', 'abcdefghijkl'],
    ['-e', 'cdefghijkl'],
    ['-e -o -2', 'kl'],
    ['-e -o 10', 'kl'],
    ['-e -o end', ''],
    ['-e -o beginning -n 3', 'abc'],
    ['-n 1 -o beginning', 'a'],
    ['-e -o beginning -p 0', 'abcdefghijkl'],
    ['-e -o 2001-01-01T00:00Z', 'abcdefghijkl'],
  ])('reads the range of %s', async (args, expected) => {
    const broker = brokerWith({ t: 1 });
    await odradek('produce t', {
      broker,
      stdin: [...'abcdefghijkl'].map((letter) => `${letter}\n`),
    });
    expect((await odradek(`tail t ${args}`, { broker })).out.replaceAll('\n', '')).toBe(expected);
  });

  it.each([
    [['--until', '2', '-o', '0'], 'ab'],
    [['--until', '99', '-o', '-1'], 'e'],
    [['-e', '-o', '0', '--value', 'c'], 'c'],
    [['-e', '-o', '0', '--value', '/[bd]/'], 'bd'],
    [['-e', '-o', '0', '--value', '/[bd]/', '-n', '1'], 'b'],
    [['-e', '-o', '1h ago'], 'abcde'],
    [['-e', '-o', '0', '--format', '%v@%o;'], 'a@0;b@1;c@2;d@3;e@4;'],
  ])('prints the records of %j', async (args, expected) => {
    const broker = brokerWith({ t: 1 });
    await odradek('produce t', { broker, stdin: ['a\nb\nc\nd\ne\n'] });
    expect((await odradek(['tail', 't', ...args], { broker })).out.replaceAll('\n', '')).toBe(
      expected,
    );
  });

  it('waits for new records until a signal, and exits with 0', async () => {
    const broker = brokerWith({ t: 1 });
    const world = createFakeWorld({ host: broker.host });
    const following = run(['tail', 't'], world);
    await reach(broker, () => broker.asked.some((api) => api.startsWith('Fetch')));
    await odradek('produce t', { broker, stdin: ['late\n'] });
    await reach(broker, () => world.out() !== '');
    world.signal(130);
    expect(await broker.clock.runUntil(following)).toBe(0);
    expect(world.out()).toBe('late\n');
  });

  it('exits with 1 if --number is set and no record was printed', async () => {
    const broker = brokerWith({ t: 1 });
    expect(await odradek('tail t -e -n 1', { broker })).toEqual({
      exitCode: 1,
      out: '',
      err: 'odradek: no records found\n',
    });
    await odradek('produce t', { broker, stdin: ['a\n'] });
    expect(await odradek('tail t -e -n 1 --value x', { broker })).toMatchObject({
      exitCode: 1,
      err: 'odradek: 1 record read, none matched\n',
    });
    expect(await odradek('tail t -e --value x', { broker })).toMatchObject({ exitCode: 0 });
  });

  it.each([
    ['tail t -f -e', '--follow cannot be combined'],
    ['tail t --json --format hex', '--json cannot be combined with --format hex'],
    ['tail t --group g -p 0', 'the group assigns the partitions'],
  ])('rejects %s with exit code 2', async (args, message) => {
    const { exitCode, err } = await odradek(args, { broker: brokerWith({ t: 1 }) });
    expect(exitCode).toBe(2);
    expect(err).toContain(message);
  });

  it('exits with 130 if it is interrupted before its end, and closes the JSON list', async () => {
    const broker = brokerWith({ t: 1 });
    await odradek('produce t', { broker, stdin: ['a\n'] });
    const world = createFakeWorld({ host: broker.host });
    const reading = run(['tail', 't', '-n', '5', '--format', 'json'], world);
    await reach(broker, () => world.out().includes('"a"'));
    world.signal(130);
    expect(await broker.clock.runUntil(reading)).toBe(130);
    expect(JSON.parse(world.out())).toHaveLength(1);
  });

  it('ends immediately at the second signal', async () => {
    const broker = brokerWith({ t: 1 });
    const world = createFakeWorld({ host: broker.host });
    const following = run(['tail', 't'], world);
    await reach(broker, () => broker.asked.some((api) => api.startsWith('Fetch')));
    world.signal(130);
    world.signal(130);
    expect(world.exits).toEqual([130]);
    await broker.clock.runUntil(following);
  });
});
