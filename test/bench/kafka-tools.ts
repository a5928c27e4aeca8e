/** Runs Kafka's own tools for performance tests with their default settings, and reads their results. */
import { randomBytes } from 'node:crypto';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { runKafkaTool } from './apache-kafka.ts';
import type { Context } from './measurement.ts';
import type { Target } from './wire.ts';

export interface Shape {
  readonly name: string;
  readonly recordBytes: number;
  /** The tools run for a few seconds with this number of records. */
  readonly records: number;
}

export const SHAPES: readonly Shape[] = [
  { name: '1 KiB records', recordBytes: 1024, records: 1_000_000 },
  { name: '100 B records', recordBytes: 100, records: 5_000_000 },
];
/** The part of the records that a tool handles before the measurement begins. */
export const WARMUP_PART = 0.2;
const PAYLOADS = 1_000;
const REPORT_EVERY_MS = 250;

/** What a tool did after its warm-up. */
export interface ToolResult {
  readonly recordsPerSecond: number;
  readonly measuredMs: number;
}

/**
 * Writes records to choose from. Otherwise the tool makes each record of random letters, which takes more time than
 * sending it.
 */
const payloadFile = ({ folder }: Context, recordBytes: number): string => {
  const file = join(folder, `payload-${recordBytes}`);
  if (!existsSync(file)) {
    const lines = Array.from({ length: PAYLOADS }, () =>
      randomBytes(recordBytes).toString('base64').slice(0, recordBytes),
    );
    writeFileSync(file, lines.join('\n'));
  }
  return file;
};

export const produce = async (
  context: Context,
  target: Target,
  topic: string,
  { recordBytes, records }: Shape,
): Promise<ToolResult> => {
  const output = await runKafkaTool(context, 'org.apache.kafka.tools.ProducerPerformance', [
    ...['--bootstrap-server', `${target.host}:${target.port}`],
    ...['--topic', topic],
    ...['--payload-file', payloadFile(context, recordBytes)],
    ...['--num-records', String(records)],
    ...['--warmup-records', String(Math.round(records * WARMUP_PART))],
    ...['--throughput', '-1'],
  ]);
  const last = [...output.matchAll(/(\d+) steady state records sent, ([\d.]+) records\/sec/g)].at(
    -1,
  );
  if (last === undefined) throw new Error(`the producer tool printed no result:\n${output}`);
  const recordsPerSecond = Number(last[2]);
  return { recordsPerSecond, measuredMs: (Number(last[1]) / recordsPerSecond) * 1000 };
};

/** This tool has no option for a warm-up. So the result is computed from the reports that it prints while it runs. */
export const consume = async (
  context: Context,
  target: Target,
  topic: string,
  { records }: Shape,
): Promise<ToolResult> => {
  const output = await runKafkaTool(context, 'org.apache.kafka.tools.ConsumerPerformance', [
    ...['--bootstrap-server', `${target.host}:${target.port}`],
    ...['--topic', topic],
    ...['--num-records', String(records)],
    ...['--show-detailed-stats', '--reporting-interval', String(REPORT_EVERY_MS)],
    ...['--date-format', "yyyy-MM-dd'T'HH:mm:ss.SSSXXX"],
    '--hide-header',
  ]);
  // The first column is the time, and the fifth is the number of records so far.
  const reports = output
    .split('\n')
    .map((line) => line.split(', '))
    .map((columns) => ({ atMs: Date.parse(columns[0]!), count: Number(columns[4]) }))
    .filter(({ count }) => count >= records * WARMUP_PART);
  if (reports.length < 2) throw new Error(`the consumer tool printed too few reports:\n${output}`);
  const [first, last] = [reports[0]!, reports.at(-1)!];
  const measuredMs = last.atMs - first.atMs;
  return { recordsPerSecond: ((last.count - first.count) / measuredMs) * 1000, measuredMs };
};
