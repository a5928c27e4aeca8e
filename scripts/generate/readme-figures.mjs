// Creates the tables in README.md that compare Odradek with Socket.IO, Centrifugo, Zero and Apache Kafka on the same machine.
// They show the most important figures from figures/benchmarks.jsonl. The rest of README.md stays as it is.
import { machineOf } from './benchmarks.mjs';
import { table } from './markdown.mjs';

const WINDOW_MS_MIN = 10_000;
const PEER = 'apache kafka';
/** Start and memory, the last rows, may come from a run of their own. */
const IDLE_ROWS = 2;

const writing = (size) => ({
  name: `kafka-producer-perf-test, ${size} records`,
  side: 'odradek, flush on',
  what: `writing records of ${size}, **default settings**: only Odradek waits for the disk`,
});

/** The rows of the comparison with Apache Kafka. `side` is Odradek's row in the measurement. */
export const FIGURES = [
  writing('1 KiB'),
  writing('100 B'),
  {
    name: 'kafka-consumer-perf-test, 1 KiB records',
    side: 'odradek',
    what: 'reading several GB of records of 1 KiB',
  },
  {
    name: 'kafka-producer-perf-test, 1 KiB records',
    side: 'odradek, flush off',
    what: "writing records of 1 KiB with Odradek's flush off: neither waits for the disk",
  },
  {
    name: 'cold start to first record',
    side: 'odradek',
    what: 'start: from the command to the first accepted record',
  },
  { name: 'idle memory', side: 'odradek', what: 'memory of an idle broker' },
];

const ROOMS = '10,000 clients in 2,500 rooms';
const ROOM_SERVERS = {
  odradek: 'Odradek',
  'socket.io': 'Socket.IO',
  centrifugo: 'Centrifugo',
  'durable ws': 'durable ws',
};

/** The rows of the comparison of rooms. */
export const ROOM_FIGURES = [
  { name: `${ROOMS}: latency p50`, what: 'median latency at 1,000 messages/s' },
  { name: `${ROOMS}: latency p99`, what: 'p99 latency at 1,000 messages/s' },
  { name: `${ROOMS}: highest rate`, what: 'highest rate with a p99 under 100 ms' },
  {
    name: '10,000 clients reconnect: time until all have caught up',
    what: 'all reconnect and catch up',
  },
  { name: `${ROOMS}: memory under load`, what: 'memory under load' },
];

const QUERY = '50 of 1,000,000 rows';
const SYNC_SERVERS = { odradek: 'Odradek', zero: 'Zero' };

/** The comparison with Zero. The README has the figures with a short title. */
const QUERY_FIGURES = [
  ['download of a first visit', 'download'],
  ['download of a reload'],
  ["the page's heap", 'heap'],
  ['scripts in gzip', 'scripts, gzip'],
  ['first visit', 'first visit'],
  ['reload', 'reload'],
  ['offline reload'],
  ['commit to page, median', 'commit to page'],
  ['commit to page, p95'],
  ["the servers' memory", "servers' memory"],
  ['start and first copy', 'first copy'],
].map(([what, short]) => ({ name: `${QUERY}: ${what}`, what, short }));

const resultOf = (measurements, name, side) => {
  const found = measurements.find((result) => result.name === name && result.side === side);
  if (found === undefined) throw new Error(`the benchmark has no result "${name}" of ${side}`);
  return found;
};

/** For each figure, the result of each product. */
const resultsOf = (measurements, figures, products) => {
  const results = figures.map(({ name }) =>
    Object.keys(products).map((side) => resultOf(measurements, name, side)),
  );
  if (!results.every((row) => row.every(({ run }) => run === row[0].run)))
    throw new Error("each row of the README's figures must come from one run");
  return results;
};

/** A single round has no median, and its row says so. */
const titleOf = (what, { rounds }) => (rounds === 1 ? `${what} (one round)` : what);

const sideBySide = (measurements, title, figures, products) => {
  const results = resultsOf(measurements, figures, products);
  const rows = results.map((row, at) => [titleOf(figures[at].what, row[0]), ...row.map(formatted)]);
  return `${table([title, ...Object.values(products)], rows)}\n\n${methodOf(results.flat())}`;
};

export const roomsTable = (measurements) =>
  sideBySide(measurements, ROOMS, ROOM_FIGURES, ROOM_SERVERS);

export const queriesTable = (measurements) =>
  sideBySide(measurements, QUERY, QUERY_FIGURES, SYNC_SERVERS);

const shortQueriesTable = (measurements) => {
  const figures = QUERY_FIGURES.filter(({ short }) => short);
  const results = resultsOf(measurements, figures, SYNC_SERVERS);
  const rows = Object.values(SYNC_SERVERS).map((product, at) => [
    product,
    ...results.map((row) => medianOf(row[at])),
  ]);
  const head = [
    `a page with ${QUERY} in Postgres`,
    ...figures.map(({ short }, at) => titleOf(short, results[at][0])),
  ];
  return `${table(head, rows)}\n\n${methodOf(results.flat(), 'Medians')}`;
};

export const figuresTable = (measurements) => {
  const pairs = FIGURES.map(({ name, side }) =>
    [side, PEER].map((it) => resultOf(measurements, name, it)),
  );
  const isOfOneRun = (results) =>
    results.every(({ run, windowMs }) => run === results[0].run && windowMs >= WINDOW_MS_MIN);
  if (![pairs.slice(0, -IDLE_ROWS), pairs.slice(-IDLE_ROWS)].every((it) => isOfOneRun(it.flat())))
    throw new Error("the README's figures must come from one run with windows of at least 10 s");
  const rows = pairs.map(([ours, theirs], at) => [
    titleOf(FIGURES[at].what, ours),
    formatted(ours),
    formatted(theirs),
  ]);
  const head = ["Kafka's own tools, one partition", 'Odradek', 'Apache Kafka'];
  return `${table(head, rows)}\n\n${methodOf(pairs.flat())}`;
};

const methodOf = (results, what = 'Medians, with the lowest and highest round') => {
  const distinct = (of) => [...new Set(results.map(of))].join(', ');
  return `${what}. Measured at ${distinct(({ commit }) => commit)}, on ${distinct(machineOf)}.`;
};

export const withFigures = (readme, measurements) =>
  betweenMarks(
    readme,
    [roomsTable, shortQueriesTable, figuresTable].map((of) => of(measurements)).join('\n\n'),
  );

/**
 * Replaces the part with this name in a page that is otherwise written by hand.
 *
 * @param {string} page
 * @param {string} text
 * @param {string} [part]
 * @returns {string}
 */
export const betweenMarks = (page, text, part = 'figures') => {
  const begin = `<!-- ${part}: written by \`npm run generate\` -->`;
  const end = `<!-- ${part} end -->`;
  const [before, rest] = splitAt(page, begin);
  const [, after] = splitAt(rest, end);
  return `${before}${begin}\n\n${text}\n\n${end}${after}`;
};

const splitAt = (text, mark) => {
  const at = text.indexOf(mark);
  if (at < 0) throw new Error(`the page has no "${mark}"`);
  return [text.slice(0, at), text.slice(at + mark.length)];
};

const rounded = (value, unit) =>
  value.toLocaleString('en', {
    maximumSignificantDigits: value < 1000 ? 2 : 3,
    notation: value < 10_000 || unit === 'ms' ? 'standard' : 'compact',
  });

const medianOf = ({ median, unit }) => `**${rounded(median, unit)}** ${unit}`;

const formatted = (result) => {
  const [low, high] = [result.low, result.high].map((it) => rounded(it, result.unit));
  return low === high ? medianOf(result) : `${medianOf(result)} (${low} to ${high})`;
};
