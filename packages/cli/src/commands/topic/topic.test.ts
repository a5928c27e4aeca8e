import { FakeBroker } from '@odradek/client/testing';
import { describe, expect, it } from 'vitest';
import { brokerWith, odradek } from '../../testing/run-command.ts';

describe('odradek topic', () => {
  it('creates, lists, describes and deletes topics', async () => {
    const broker = new FakeBroker();
    expect(await odradek('topic create orders -p 3 -c cleanup.policy=compact', { broker })).toEqual(
      { exitCode: 0, out: '', err: 'created orders\n' },
    );
    expect((await odradek('topic list', { broker })).out).toBe(
      'TOPIC   PARTITIONS  REPLICAS\norders  3           1\n',
    );
    expect((await odradek('topic describe orders', { broker })).out).toBe(
      [
        'orders  cleanup.policy=compact',
        'PARTITION  LEADER  REPLICAS  ISR  START-OFFSET  END-OFFSET',
        '0          1       1         1    0             0',
        '1          1       1         1    0             0',
        '2          1       1         1    0             0',
        '',
      ].join('\n'),
    );
    expect(await odradek('topic delete orders', { broker })).toEqual({
      exitCode: 0,
      out: '',
      err: 'deleted orders\n',
    });
    expect(await odradek('topic list', { broker })).toMatchObject({ exitCode: 0, out: '' });
  });

  it('asks on a terminal for the name of the topic before it deletes one, except with --yes', async () => {
    const terminals = ['stdin', 'stderr'] as const;
    const broker = brokerWith({ a: 1, b: 1, c: 1 });
    const refused = await odradek('topic delete a', { broker, terminals, stdin: ['yes\n'] });
    expect(refused).toMatchObject({ exitCode: 2, out: '' });
    expect(refused.err).toContain('type a to confirm: ');
    expect(refused.err).toContain('not confirmed: a was not deleted');
    const confirmed = { broker, terminals, stdin: ['b', '\r\n'] };
    expect(await odradek('topic delete b', confirmed)).toMatchObject({ exitCode: 0 });
    expect(await odradek('topic delete c --yes', { broker, terminals })).toEqual({
      exitCode: 0,
      out: '',
      err: 'deleted c\n',
    });
    expect([...broker.topics.keys()]).toEqual(['a']);
  });

  it('accepts an existing topic with --if-not-exists', async () => {
    const broker = brokerWith({ t: 1 });
    expect(await odradek('topic create t --if-not-exists --json', { broker })).toEqual({
      exitCode: 0,
      out: '{"name":"t","created":false}\n',
      err: '',
    });
  });

  it('prints JSON with --json', async () => {
    const broker = brokerWith({ t: 1 });
    expect(JSON.parse((await odradek('topic list --json', { broker })).out)).toEqual({
      name: 't',
      partitions: 1,
      replicationFactor: 1,
      internal: false,
    });
    expect(JSON.parse((await odradek('topic describe t --json', { broker })).out)).toMatchObject({
      name: 't',
      config: { 'cleanup.policy': 'compact' },
      partitions: [{ partition: 0, leader: 1, replicas: [1], isr: [1] }],
    });
  });

  it("reports the broker's error, and exits with 1", async () => {
    const broker = brokerWith({ t: 1 });
    const { exitCode, err } = await odradek('topic create t', { broker });
    expect(exitCode).toBe(1);
    expect(err).toMatch(/^odradek: t: .*\(TOPIC_ALREADY_EXISTS\)\n$/);
  });
});
