// Creates the table in README.md that compares Odradek with Apache Kafka on the same machine. The table shows the most
// important figures from docs/benchmarks.jsonl. The rest of README.md is written by hand and stays as it is.
import { table } from './markdown.mjs';

const BEGIN = '<!-- figures: written by `npm run generate` -->';
const END = '<!-- figures end -->';

/**
 * By default, Apache Kafka acknowledges records before they are on disk. In rows that compare both brokers, Odradek is
 * measured with the same setting.
 */
const ROWS = [
  {
    name: 'cold start to first record',
    what: 'start: from the command to the first accepted record',
  },
  { name: 'idle memory', what: 'memory of an idle broker' },
  {
    name: 'produce 1 KiB records, 16 KiB batches, flush off',
    what: 'writing records of 1 KiB over one connection, acknowledged from memory',
  },
  {
    name: 'produce 1 KiB records, 16 KiB batches, flush on',
    what: "the same, acknowledged after the flush to disk (Odradek's default)",
    hasPeer: false,
  },
  {
    name: 'produce latency 1000/s p99',
    what: 'p99 latency of an acknowledgement at 1,000 records a second, from memory',
    side: 'odradek flush off',
  },
];
const PEER = 'apache kafka';

/** Returns `readme` with the figures of `jsonl`, which is the text of docs/benchmarks.jsonl. */
export const withFigures = (readme, jsonl) => {
  const results = jsonl
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  const resultOf = (name, side) => {
    const found = results.find((result) => result.name === name && result.side === side);
    if (found === undefined) throw new Error(`docs/benchmarks.jsonl has no "${name}" of ${side}`);
    return found;
  };
  const rows = ROWS.map(({ name, what, side = 'odradek', hasPeer = true }) => [
    what,
    formatted(resultOf(name, side)),
    hasPeer ? formatted(resultOf(name, PEER)) : 'not measured',
  ]);
  const [before, rest] = splitAt(readme, BEGIN);
  const [, after] = splitAt(rest, END);
  return `${before}${BEGIN}\n\n${table(['', 'Odradek', 'Apache Kafka'], rows)}\n\n${END}${after}`;
};

const splitAt = (text, mark) => {
  const at = text.indexOf(mark);
  if (at < 0) throw new Error(`README.md has no "${mark}"`);
  return [text.slice(0, at), text.slice(at + mark.length)];
};

const formatted = ({ median, unit }) =>
  `${median.toLocaleString('en', { maximumSignificantDigits: median < 1000 ? 2 : 3 })} ${unit}`;
