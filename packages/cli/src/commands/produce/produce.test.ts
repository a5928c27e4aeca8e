import { FakeBroker } from '@odradek/client/testing';
import { describe, expect, it } from 'vitest';
import { run } from '../../run.ts';
import { createFakeWorld } from '../../testing/fake-world.ts';
import { brokerWith, odradek, reach } from '../../testing/run-command.ts';

describe('odradek produce', () => {
  it('sends lines unchanged, however the input is split into chunks', async () => {
    const broker = brokerWith({ t: 1 });
    const produced = await odradek('produce t', {
      broker,
      stdin: ['one\ntw', 'o\n\nfour\r\nfi', 've'],
    });
    expect(produced).toEqual({ exitCode: 0, out: '', err: '5 records to t\n' });
    expect(await odradek('tail t -e -o beginning', { broker })).toEqual({
      exitCode: 0,
      out: 'one\ntwo\n\nfour\r\nfive\n',
      err: '',
    });
  });

  it('creates a missing topic, except with --no-create', async () => {
    const broker = new FakeBroker();
    expect(await odradek('produce t', { broker, stdin: ['x\n'] })).toMatchObject({ exitCode: 0 });
    const refused = await odradek('produce other --no-create', { broker, stdin: ['x\n'] });
    expect(refused.exitCode).toBe(1);
    expect(refused.err).toContain('UNKNOWN_TOPIC_OR_PARTITION');
    expect((await odradek('tail other -e', { broker })).exitCode).toBe(1);
  });

  it('splits lines into key and value', async () => {
    const broker = brokerWith({ t: 1 });
    await odradek('produce t -k => -Z', { broker, stdin: ['a=>1\nb=>\nno key\n'] });
    expect((await odradek('tail t -e -k => --timeout 5', { broker })).out).toBe(
      'a=>1\nb=>\n=>no key\n',
    );
    const records = (await odradek('tail t -e --json', { broker })).out
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line) as object);
    expect(records).toMatchObject([
      { offset: 0, key: 'a', value: '1' },
      { offset: 1, key: 'b', value: null },
      { offset: 2, key: null, value: 'no key' },
    ]);
  });

  it('sends binary data with --format bytes, which JSON shows as base64', async () => {
    const broker = brokerWith({ t: 1 });
    const world = createFakeWorld({ host: broker.host });
    const stdin = {
      isTerminal: false,
      unread: () => {},
      async *[Symbol.asyncIterator]() {
        yield Uint8Array.of(0xff, 0xfe, 0x0a);
      },
    };
    await broker.clock.runUntil(run(['produce', 't', '--format', 'bytes'], { ...world, stdin }));
    expect(JSON.parse((await odradek('tail t -e --json', { broker })).out)).toMatchObject({
      valueBase64: '//4=',
    });
    const plain = createFakeWorld({ host: broker.host });
    await broker.clock.runUntil(run(['tail', 't', '-e'], plain));
    expect([...plain.outBytes()]).toEqual([0xff, 0xfe, 0x0a]);
  });

  it('splits large input into batches that the broker accepts', async () => {
    const broker = brokerWith({ t: 1 });
    const line = `${'x'.repeat(99_999)}\n`;
    await odradek('produce t', { broker, stdin: [line.repeat(12)] });
    const sizes = broker.topics.get('t')![0]!.batches.map((batch) => batch.length);
    expect(sizes).toHaveLength(3);
    expect(Math.max(...sizes)).toBeLessThan(1_048_588);
  });

  it('prints the offsets of the records with --json', async () => {
    const broker = brokerWith({ t: 1 });
    expect(await odradek('produce t --json', { broker, stdin: ['a\nb\n'] })).toEqual({
      exitCode: 0,
      out: '{"topic":"t","partition":0,"offset":0,"records":2}\n',
      err: '',
    });
  });

  it('accepts the JSON output of tail, with keys, headers, tombstones and timestamps', async () => {
    const broker = brokerWith({ a: 1, b: 1, c: 1 });
    await odradek('produce a -k : -Z -H n=1 -H m=2', { broker, stdin: ['k:v\nl:\n'] });
    const [lines, list] = await Promise.all(
      ['ndjson', 'json'].map(
        async (format) => (await odradek(`tail a -e --format ${format}`, { broker })).out,
      ),
    );
    await odradek('produce b --format json', { broker, stdin: [lines!] });
    await odradek('produce c --format json', { broker, stdin: [list!] });
    const renamed = lines!.replaceAll('"topic":"a"', '"topic":"b"');
    expect((await odradek('tail b -e --json', { broker })).out).toBe(renamed);
    expect((await odradek('tail c -e --json', { broker })).out).toBe(
      renamed.replaceAll('"topic":"b"', '"topic":"c"'),
    );
    expect(lines).toContain('"value":null');
  });

  it('reports the line of an invalid record, and sends the records before it', async () => {
    const broker = brokerWith({ t: 1 });
    const stdin = ['{"value":"a"}\n{"value":"b"}\n{"key":"c"}\n'];
    const { exitCode, err } = await odradek('produce t --format json', { broker, stdin });
    expect(exitCode).toBe(1);
    expect(err).toContain('line 3 of the input: value and valueBase64 are missing');
    expect((await odradek('tail t -e', { broker })).out).toBe('a\nb\n');
  });

  it('sends a tombstone without reading stdin', async () => {
    const broker = brokerWith({ t: 1 });
    await odradek('produce t --key 42 --tombstone', { broker, stdin: ['not read\n'] });
    expect((await odradek('tail t -e --json', { broker })).out).toMatch(
      /"key":"42","value":null\}\n$/,
    );
    expect(await odradek('produce t --tombstone', { broker })).toMatchObject({ exitCode: 2 });
  });

  it.each([
    ['produce t --format json -k :', 'do not work with JSON'],
    ['produce t -H nonsense', 'expected name=value'],
  ])('rejects %s with exit code 2', async (args, message) => {
    const { exitCode, err } = await odradek(args, { broker: brokerWith({ t: 1 }) });
    expect(exitCode).toBe(2);
    expect(err).toContain(message);
  });

  it('sends the records that it read before a signal, and exits with the code of the signal', async () => {
    const broker = brokerWith({ t: 1 });
    const world = createFakeWorld({ host: broker.host });
    const stdin = {
      isTerminal: false,
      unread: () => {},
      async *[Symbol.asyncIterator]() {
        yield Buffer.from('a\nb\n');
        await new Promise(() => {});
      },
    };
    const producing = run(['produce', 't'], { ...world, stdin });
    await reach(broker, () => broker.topics.get('t')![0]!.endOffset === 2);
    world.signal(143);
    expect(await broker.clock.runUntil(producing)).toBe(143);
    expect((await odradek('tail t -e', { broker })).out).toBe('a\nb\n');
  });
});
