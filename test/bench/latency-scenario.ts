/** Measures the latency of produce requests at several request rates. Each request contains one record. */
import type { Latency } from './load.ts';
import { FLUSH_OFF, WARMUP_MS, type Context, type Measurement } from './measurement.ts';
import { kafkaToCompare, load, odradek, rawServer, warmUp } from './programs.ts';
import { median, round } from './statistics.ts';
import { createTopic, type Target } from './wire.ts';

const RATES_PER_SECOND = [100, 1_000, 5_000];
const COMPILE_MS = 6_000;
const PERCENTILES: readonly (readonly [string, (latency: Latency) => number])[] = [
  ['p50', (it) => it.p50Ms],
  ['p99', (it) => it.p99Ms],
  ['p99.9', (it) => it.p999Ms],
];

interface LatencySide {
  readonly side: string;
  readonly target: Target;
  readonly topic: string;
}

export const latency = async (context: Context): Promise<Measurement[]> => {
  const raw = await rawServer(context, 'drop');
  const rawFlush = await rawServer(context, 'flush');
  const broker = await odradek(context);
  const kafka = await kafkaToCompare(context);
  try {
    await createTopic(broker.target, 'flushed', 1);
    await createTopic(broker.target, 'cached', 1, FLUSH_OFF);
    if (kafka !== undefined) {
      await warmUp(context, kafka.target);
      await createTopic(kafka.target, 'latency', 1);
    }
    const sides: LatencySide[] = [
      { side: 'raw ping-pong', target: raw.target, topic: 'raw' },
      { side: 'raw append+flush', target: rawFlush.target, topic: 'raw' },
      { side: 'odradek flush on', target: broker.target, topic: 'flushed' },
      { side: 'odradek flush off', target: broker.target, topic: 'cached' },
      ...(kafka === undefined
        ? []
        : [{ side: 'apache kafka', target: kafka.target, topic: 'latency' }]),
    ];
    // Until Node has compiled the broker's code, the compiler's threads take the core from the threads that flush.
    await latencyAt({ ...context, rounds: 1, windowMs: COMPILE_MS }, RATES_PER_SECOND[1]!, sides);
    const results: Measurement[] = [];
    for (const rate of RATES_PER_SECOND) results.push(...(await latencyAt(context, rate, sides)));
    return results;
  } finally {
    await raw.stop();
    await rawFlush.stop();
    await broker.stop();
    await kafka?.stop();
  }
};

const latencyAt = async (
  context: Context,
  ratePerSecond: number,
  sides: readonly LatencySide[],
): Promise<Measurement[]> => {
  const samples = sides.map((): Latency[] => []);
  for (let i = 0; i < context.rounds; i++)
    for (const [at, { target, topic }] of sides.entries())
      samples[at]!.push(
        await load<Latency>(context, {
          kind: 'latency',
          target,
          topic,
          acks: -1,
          recordBytes: 1000,
          ratePerSecond,
          warmupMs: WARMUP_MS,
          windowMs: context.windowMs,
        }),
      );
  return sides.flatMap(({ side }, at) =>
    PERCENTILES.map(([label, pick]) => {
      const values = samples[at]!.map(pick);
      const measurement = {
        name: `produce latency ${ratePerSecond}/s ${label}`,
        side,
        unit: 'ms',
        median: round(median(values), 3),
        low: Math.min(...values),
        high: Math.max(...values),
      };
      if (at === 0) return measurement;
      const ratio = round(median(values) / median(samples[0]!.map(pick)), 2);
      return { ...measurement, ratioTo: sides[0]!.side, ratio };
    }),
  );
};
