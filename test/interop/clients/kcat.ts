/**
 * Lets tests produce and consume records with the command kcat, which uses librdkafka. The records to produce are
 * passed to kcat on standard input.
 */
import { expect } from 'vitest';
import type { Sample } from '../record-cases.ts';
import type { RecordClient } from './client.ts';
import { runKcat } from '../../support/kcat.ts';

const KEY_END = '<|key|>';
const RECORD_END = '<|record|>';
/** The timestamp, then each length (-1 for null) followed by its bytes. */
const FORMAT = '%T %K %k %S %s %h\n';

export const kcat = (bootstrap: string): RecordClient => ({
  codecs: ['none', 'gzip', 'snappy', 'lz4', 'zstd'],
  // kcat always uses the current time as the timestamp. It ignores an empty line without a key.
  cannotWrite: ['no key and no value', 'a timestamp in 2001', 'the timestamp 0'],
  async write(topic, codec, samples) {
    const [{ key, value, headers }] = samples as [Sample];
    const args = ['-b', bootstrap, '-P', '-t', topic, '-z', codec, '-D', RECORD_END];
    if (key !== null) args.push('-K', KEY_END);
    if (value === null) args.push('-Z');
    for (const [name, header] of headers)
      args.push('-H', header === null ? name : `${name}=${header.toString()}`);
    const input = samples.flatMap((it) => [
      ...(it.key === null ? [] : [it.key, Buffer.from(KEY_END)]),
      it.value ?? Buffer.alloc(0),
      Buffer.from(RECORD_END),
    ]);
    const { code, stderr } = await runKcat(args, { input: Buffer.concat(input) });
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
  },
  async read(topic) {
    const args = ['-b', bootstrap, '-C', '-t', topic, '-e', '-q', '-f', FORMAT];
    const { code, stdout, stderr } = await runKcat(args);
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
    return parse(stdout);
  },
});

function parse(output: Buffer): readonly (Sample & { timestampMs: number })[] {
  const samples: (Sample & { timestampMs: number })[] = [];
  let at = 0;
  const until = (end: string): string => {
    const found = output.indexOf(end, at);
    const text = output.toString('utf8', at, found);
    at = found + 1;
    return text;
  };
  const field = (): Buffer | null => {
    const length = Number(until(' '));
    const bytes = output.subarray(at, at + Math.max(0, length));
    at += bytes.length + 1;
    return length < 0 ? null : bytes;
  };
  while (at < output.length) {
    const timestampMs = Number(until(' '));
    const [key, value] = [field(), field()];
    const headers = until('\n')
      .split(',')
      .filter((pair) => pair !== '')
      .map((pair) => {
        const [name = '', header = ''] = pair.split('=');
        return [name, header === 'NULL' ? null : Buffer.from(header)] as const;
      });
    samples.push({ key, value, headers, timestampMs });
  }
  return samples;
}
