/**
 * Generates the expected results for vectors.test.ts, which tests the key hashes and partition assignments of Odradek's
 * client. This script runs the inputs from vector-cases.ts through Apache Kafka's Java classes and writes the output to
 * golden/*.jsonl.
 */
import { writeFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { findKafka } from '../support/java.ts';
import { javaVectors } from './java-vectors.ts';

const kafka = await findKafka();
const lines = await javaVectors(kafka);
if (lines === undefined) process.exit(1);
const isHash = (line: string): boolean => line.startsWith('{"key"');
const write = (name: string, vectors: readonly string[]) =>
  writeFile(
    fileURLToPath(new URL(`golden/${name}.jsonl`, import.meta.url)),
    `${vectors.join('\n')}\n`,
  );
await write('murmur2', lines.filter(isHash));
await write(
  'assignments',
  lines.filter((line) => !isHash(line)),
);
