/**
 * Starts a complete broker for tests. It runs the real broker code, but its disk is in memory and clients connect to it
 * without a network. A test can simulate a crash, which loses all data that was not flushed.
 */
import { MemoryDisk, type MemoryVolume } from '@odradek/storage/memory';
import {
  silentLogger,
  type Clock,
  type Compression,
  type CreateTokenVerifier,
  type Dial,
  type Logger,
  type Random,
  type TimerHandle,
} from '@odradek/ports';
import { createWebCryptography } from '@odradek/ports/cryptography';
import { crc32cJs } from '@odradek/protocol';
import type { BrokerOptions } from '../broker-options.ts';
import { Broker } from '../broker.ts';
import { connectTo, type TestClient } from './loopback.ts';
import { allParts } from '../parts/all.ts';

export { joinedCopy as join } from '@odradek/ports/joined';
export type { TestClient } from './loopback.ts';

export interface TestBroker {
  readonly broker: Broker;
  readonly disk: MemoryDisk;
  readonly volume: MemoryVolume;
  connect(listenerName?: string, host?: string): TestClient;
  stop(): Promise<void>;
  /** Ends the broker at once. The disk loses what was not flushed. */
  cutPower(): void;
  /** Loses power, and starts a new broker with what the disk has kept. */
  crash(): Promise<TestBroker>;
  /** Stops cleanly and starts again. */
  restart(): Promise<TestBroker>;
}

/** A broker that is running must not get the fake timers of a test. */
const { setTimeout, clearTimeout } = globalThis;

/**
 * A clock based on that of the process. Its time passes `speed` times as fast, for tests of what a broker does after a
 * pause.
 */
export const testClock = (speed = 1): Clock => {
  const [wallMs, startMs] = [Date.now(), performance.now()];
  const monotonicMs = (): number => startMs + (performance.now() - startMs) * speed;
  return {
    wallTimeMs: () => Math.floor(wallMs + monotonicMs() - startMs),
    monotonicMs,
    setTimeout: (callback, delayMs) => setTimeout(callback, delayMs / speed) as TimerHandle,
    clearTimeout: (handle) => clearTimeout(handle as ReturnType<typeof setTimeout>),
  };
};

/** The timers of a process end with it. */
const mortal = (clock: Clock): Clock & { die(): void } => {
  const timers = new Set<TimerHandle>();
  let isDead = false;
  return {
    wallTimeMs: () => clock.wallTimeMs(),
    monotonicMs: () => clock.monotonicMs(),
    setTimeout(callback, delayMs) {
      const timer = clock.setTimeout(() => {
        timers.delete(timer);
        callback();
      }, delayMs);
      if (isDead) clock.clearTimeout(timer);
      else timers.add(timer);
      return timer;
    },
    clearTimeout(timer) {
      timers.delete(timer);
      clock.clearTimeout(timer);
    },
    die() {
      isDead = true;
      for (const timer of timers) clock.clearTimeout(timer);
    },
  };
};

/** mulberry32: the same seed results in the same run. */
export const seededRandom = (seed: number): Random => {
  let state = seed >>> 0;
  const uint32 = (): number => {
    state = (state + 0x6d2b79f5) >>> 0;
    let t = state;
    t = Math.imul(t ^ (t >>> 15), t | 1);
    t ^= t + Math.imul(t ^ (t >>> 7), t | 61);
    return (t ^ (t >>> 14)) >>> 0;
  };
  return { uint32, bytes: (length) => new Uint8Array(length).map(uint32) };
};

const noCompression: Compression = {
  compress() {
    throw new Error('this test does not compress');
  },
  decompress() {
    throw new Error('this test does not decompress');
  },
};

export interface TestBrokerOptions {
  /** By default all parts run from the start. */
  readonly parts?: Pick<BrokerOptions, 'importedParts' | 'loadsPartsOnDemand'>;
  readonly config?: Readonly<Record<string, string>>;
  readonly disk?: MemoryDisk;
  readonly software?: BrokerOptions['software'];
  readonly compression?: Compression;
  readonly logger?: Logger;
  /** The default is real time. */
  readonly clock?: Clock;
  readonly seed?: number;
  /** Connects to the other voters in the configuration. */
  readonly dialPeer?: Dial;
  readonly createTokenVerifier?: CreateTokenVerifier;
  /** The number of power losses so far. */
  readonly boots?: number;
}

/** The listener addresses that clients get. */
export const LISTENERS = [
  { name: 'PLAINTEXT', host: 'broker', port: 9092 },
  { name: 'WS', host: 'broker', port: 9094 },
];

/** A broker that has not started. */
export const prepareTestBroker = (options: TestBrokerOptions = {}): TestBroker => {
  const random = seededRandom(options.seed ?? 1);
  const disk = options.disk ?? new MemoryDisk({ random });
  const volume = disk.mount();
  const config = { 'group.initial.rebalance.delay.ms': '0', ...options.config };
  const clock = mortal(options.clock ?? testClock());
  const broker = new Broker({
    entries: Object.entries(config).map(([key, value]) => ({ key, value, origin: 'test' })),
    volume,
    clock,
    random,
    cryptography: createWebCryptography(() => crypto.subtle),
    logger: options.logger ?? silentLogger,
    crc32c: crc32cJs,
    compression: options.compression ?? noCompression,
    ...(options.parts ?? { importedParts: allParts }),
    bootId: `boot ${options.boots ?? 0}`,
    ...(options.createTokenVerifier && { createTokenVerifier: options.createTokenVerifier }),
    ...(options.software && { software: options.software }),
    ...(options.dialPeer && { dialPeer: options.dialPeer }),
  });
  const again = (cuts: number): Promise<TestBroker> =>
    startTestBroker({ ...options, disk, boots: (options.boots ?? 0) + cuts });
  const cutPower = (): void => {
    volume.crash();
    clock.die();
  };
  const stop = async (): Promise<void> => {
    await broker.stop();
    await volume.close();
  };
  return {
    broker,
    disk,
    volume,
    connect: (listenerName = 'PLAINTEXT', host) =>
      connectTo((connection) => broker.accept(connection, listenerName), host),
    stop,
    cutPower,
    async crash() {
      cutPower();
      return again(1);
    },
    async restart() {
      await stop();
      return again(0);
    },
  };
};

export const startTestBroker = async (options: TestBrokerOptions = {}): Promise<TestBroker> => {
  const prepared = prepareTestBroker(options);
  await prepared.broker.recover();
  await prepared.broker.open(LISTENERS);
  return prepared;
};
