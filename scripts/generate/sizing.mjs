// Creates the tables for sizing in docs/operating/production.md from figures/benchmarks.jsonl.
import { machineOf } from './benchmarks.mjs';
import { table } from './markdown.mjs';

const ROOMS = '10,000 clients in 2,500 rooms';

/** What is shown, the name of its measurement, and its row in that measurement. */
const ROWS = [
  ['memory of an idle broker', 'idle memory'],
  ['10,000 pages in 2,500 rooms: memory under load', `${ROOMS}: memory under load`],
  ['the same: highest rate', `${ROOMS}: highest rate`],
  ['the same: delay at 1,000 messages a second, p50', `${ROOMS}: latency p50`],
  ['the same: p99', `${ROOMS}: latency p99`],
  ['all of them reconnect and catch up', '10,000 clients reconnect: time until all have caught up'],
  ['durable actors on one host', '10,000 actors: steps', 'durable'],
  ['writing records of 1 KiB', 'kafka-producer-perf-test, 1 KiB records', 'odradek, flush on'],
  ['10,000 partitions: memory', '10,000 partitions: memory'],
  [
    '1,000 clients follow 100 records a second through a gateway: p99',
    '1,000 clients follow a topic, 100 records/s: p99',
    'gateway to kafka',
  ],
];

const WRITE_COST = 'summed CPU time for a write';
const BUSY = 'gateways at 3,000 writes a second';
const SHARING = 'gateways that share, with the same load on each';
const FETCHED = 'gateways that share, without standbys: records fetched for a write';

const PLAN = {
  pages: 1_000_000,
  writes: 100_000,
  busyShare: 0.5,
  /** The default of max.connections. */
  pagesOfGateway: 10_000,
  shares: 4,
  /** rooms/src/server/rechecks/rechecks.ts renews a lease of 500 ms at its half. */
  leasesPerSecond: 4,
};

function resultOf(measurements, name, side = 'odradek') {
  const found = measurements.find((it) => it.name === name && it.side === side);
  if (found === undefined) throw new Error(`the benchmark has no result "${name}" of ${side}`);
  return found;
}

const rough = (value) => Number(value.toPrecision(2)).toLocaleString('en');

const atFullLoad = (measurements, what, side = 'eight with peers') =>
  resultOf(measurements, `${BUSY}: ${what}`, side).median;

/**
 * Without peers, every gateway reads every write, but only one judges it. The measurements of one and of eight tell the two
 * costs apart. With peers, the summed cost of eight stands for any number.
 */
function gateways(measurements) {
  const [one, eight, sharing] = ['one gateway', 'eight without peers', 'eight with peers'].map(
    (side) => atFullLoad(measurements, WRITE_COST, side),
  );
  const light = resultOf(measurements, `${SHARING}: ${WRITE_COST}`, 'eight gateways').median;
  const ofEach = Math.max(0, (eight - one) / 7);
  const rows = [1, 4, 8, 16, 32].map((count) => [
    String(count),
    rough(1e6 / (ofEach + (one - ofEach) / count)),
    count === 1 ? '' : rough((count * 1e6) / sharing),
  ]);
  return `On Apache Kafka, at 3,000 messages a second with four deliveries each, a write costs one gateway ${rough(one)} µs of CPU time. Eight need ${rough(eight)} µs together, so each spends about ${rough(ofEach)} µs on every write of the app. Eight with [peers](peers.md) need ${rough(sharing)} µs, because they relay most messages. Both sets of eight used up their one core, and batched as much as they could: at 400 messages a second, a write costs eight peers ${rough(light)} µs. With a core for each gateway, the costs at full load allow at most:

${table(['gateways', 'writes a second without peers, calculated', 'with peers, calculated'], rows)}`;
}

function plan(measurements) {
  const { pages, writes, busyShare, pagesOfGateway, shares, leasesPerSecond } = PLAN;
  const recordBytes = resultOf(measurements, FETCHED, 'eight gateways').median;
  const medianOf = (name) => resultOf(measurements, name).median;
  const writeMicros = atFullLoad(measurements, WRITE_COST);
  const kafkaMicros = atFullLoad(measurements, "Kafka's CPU time for a write");
  const idlePercent = medianOf(`${ROOMS}: CPU time without messages`);
  const pageKiB = medianOf(`${ROOMS}: memory for a client`);
  const returnMs = medianOf('10,000 clients reconnect: CPU time for a client');
  const cores = (writes * writeMicros) / 1e6 + ((pages / 10_000) * idlePercent) / 100;
  const count = Math.ceil(Math.max(cores / busyShare, pages / pagesOfGateway));
  const rows = [
    [
      'busy cores of gateways',
      rough(cores),
      `${rough(writeMicros)} µs for a write at full load, ${rough(idlePercent)} % of a core for 10,000 idle pages`,
    ],
    [
      'gateways',
      rough(count),
      `a core each, at most ${100 * busyShare} % busy, and with at most ${pagesOfGateway.toLocaleString('en')} pages`,
    ],
    ['partitions of each topic', rough(shares * count), `${shares} for each gateway`],
    [
      'memory for pages',
      `${rough((2 * pages * pageKiB) / 2 ** 20)} GiB`,
      `${rough(pageKiB)} KiB, on the gateway with the socket and again on the room's owner`,
    ],
    [
      'busy cores of Kafka, without replication',
      rough((writes * kafkaMicros) / 1e6),
      `${rough(kafkaMicros)} µs for a write`,
    ],
    [
      "disk for each of Kafka's replicas",
      `${rough((writes * recordBytes * 86_400) / 1e12)} TB a day`,
      `${rough(recordBytes)} bytes for a message of 200`,
    ],
    [
      'leases that each gateway reads',
      `${rough(leasesPerSecond * count)} a second`,
      `${leasesPerSecond} from each`,
    ],
    [
      'CPU time of each gateway when all pages return',
      `${rough((2 * pages * returnMs) / 1000 / count)} s`,
      `${rough(returnMs)} ms for a page, on two gateways`,
    ],
  ];
  return `### A million pages

This plan for ${pages.toLocaleString('en')} pages in rooms of four, and ${writes.toLocaleString('en')} writes a second, is **calculated** from the measured costs. The largest run had eight gateways and 2,000 pages, on one machine.

${table(['', 'calculated', 'from'], rows)}`;
}

export function sizing(measurements) {
  const results = ROWS.map(([, name, side]) => resultOf(measurements, name, side));
  const rows = results.map(({ median, unit }, at) => [
    ROWS[at][0],
    `${Math.round(median).toLocaleString('en')} ${unit}`,
  ]);
  const machines = [...new Set(results.map(machineOf))].join('; ');
  return `${table(['', 'median'], rows)}\n\nMeasured on ${machines}, with the clients on the same machine.\n\n${gateways(measurements)}\n\n${plan(measurements)}`;
}
