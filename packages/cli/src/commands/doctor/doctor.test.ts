import { describe, expect, it } from 'vitest';
import { FakeBroker } from '@odradek/client/testing';
import { doctor } from './doctor.ts';
import type { Machine } from './machine.ts';
import { createFakeWorld } from '../../testing/fake-world.ts';

const healthy: Machine = {
  nodeVersion: '26.0.0',
  portProblem: async () => undefined,
  inspect: async () => ({
    isFolder: true,
    isOwn: true,
    isWritable: true,
    freeBytes: 50e9,
    lockedBy: undefined,
  }),
  syncTimesMs: async () => [3, 1, 2],
  httpDateMs: async () => 1_700_000_000_000,
  wallTimeMs: () => 1_700_000_000_400,
};

async function examine(
  machine: Partial<Machine> = {},
  {
    isUp = true,
    pages = {} as Record<string, string>,
    listeners = 'PLAINTEXT://127.0.0.1:9092',
  } = {},
) {
  const broker = new FakeBroker();
  broker.isUp = isUp;
  broker.listeners = listeners;
  const world = createFakeWorld({ host: broker.host, pages });
  const running = doctor(world, { json: true, httpPort: 9094 }, { ...healthy, ...machine });
  const exitCode = await broker.clock.runUntil(running);
  const findings = world
    .out()
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as { check: string; status: string; found: string });
  const notOk = findings.filter(({ status }) => status !== 'ok');
  return { exitCode, findings, notOk: notOk.map((it) => `${it.status} ${it.check}: ${it.found}`) };
}

describe('doctor', () => {
  it('reports only successful checks on a healthy machine', async () => {
    const { exitCode, notOk, findings } = await examine();
    expect({ exitCode, notOk }).toEqual({ exitCode: 0, notOk: [] });
    expect(findings.map(({ check }) => check.split(' ')[0])).toEqual([
      'odradek',
      'node',
      'port',
      'port',
      'data',
      'lock',
      'free',
      'write',
      'broker',
      'broker',
      'authentication',
      'WebSocket',
      'clock',
    ]);
  });

  it('exits with 1 if no broker can be reached', async () => {
    const { exitCode, notOk } = await examine({}, { isUp: false });
    expect(exitCode).toBe(1);
    expect(notOk).toEqual([
      expect.stringMatching(/^failed broker 127\.0\.0\.1:9092: no broker can be reached/),
    ]);
  });

  it.each<[string, Partial<Machine>, number, RegExp]>([
    ['an old Node', { nodeVersion: '24.16.0' }, 1, /^failed node: 24\.16\.0/],
    [
      'a port that another program uses',
      { portProblem: async (_, port) => (port === 9094 ? 'EADDRINUSE' : undefined) },
      1,
      /^failed port 9094: in use by a program that is not a broker/,
    ],
    [
      'a port without permission',
      { portProblem: async (_, port) => (port === 9092 ? 'EACCES' : undefined) },
      1,
      /^failed port 9092: not available: EACCES/,
    ],
    [
      'a slow disk',
      { syncTimesMs: async () => [80, 90, 100] },
      0,
      /^warning write and flush: 90\.0 ms/,
    ],
    [
      'a disk with an error',
      { syncTimesMs: () => Promise.reject(new Error('EIO')) },
      1,
      /^failed write and flush: EIO/,
    ],
    [
      'a clock difference',
      { wallTimeMs: () => 1_700_000_060_400 },
      0,
      /^warning clock: the broker's clock is 60 s behind/,
    ],
    [
      'a missing HTTP date',
      { httpDateMs: () => Promise.reject(new Error('refused')) },
      0,
      /^warning clock: the broker's time is unknown/,
    ],
  ])('finds %s', async (_, machine, code, expected) => {
    const { exitCode, notOk } = await examine(machine);
    expect(exitCode).toBe(code);
    expect(notOk).toEqual([expect.stringMatching(expected)]);
  });

  it('finds a broker at which anyone may connect without a login', async () => {
    const { exitCode, notOk } = await examine({}, { listeners: 'PLAINTEXT://:9092,SASL_SSL://:1' });
    expect([exitCode, notOk]).toEqual([
      0,
      [
        'warning authentication: anyone who can connect to PLAINTEXT://:9092 may read, change and delete all data that no ACL protects',
      ],
    ]);
  });

  it('checks the parent folder if the data folder does not exist yet', async () => {
    const asked: string[] = [];
    const { exitCode } = await examine({
      inspect: async (path) => {
        asked.push(path);
        return path.endsWith('.odradek') ? undefined : healthy.inspect(path);
      },
    });
    expect(exitCode).toBe(0);
    expect(asked).toHaveLength(2);
  });
});
