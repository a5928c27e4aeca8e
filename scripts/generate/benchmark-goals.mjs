// Creates the first table of docs/reference/benchmarks.md, which sets the default settings beside the peers and says which goals
// they reach. A goal whose measurement is missing has no row.
import { table } from './markdown.mjs';

const ROOMS = '10,000 clients in 2,500 rooms';
const ROWS = '1,000,000 rows';
const INDEXED = '200,000 rows with two indexes';
const CURSORS = '1,000 members move a cursor once a second';
const SQL_WRITES = 'Postgres: writes of 32 clients';
/** By their keys in figures/edge.json. */
const EDGE_ROWS = {
  loneMessage: 'the edge: written for a lone message',
  refusedStranger: 'the edge: written for a refused stranger',
};

/** A goal is a ratio to the row `peer`. Without a peer it is a value. */
const GOALS = [
  { name: `${ROOMS}: highest rate`, peer: 'centrifugo', atLeast: 1.1 },
  {
    name: '10,000 clients reconnect: time until all have caught up',
    peer: 'centrifugo',
    atMost: 1.3,
  },
  { name: `${ROOMS}: CPU time for a delivery`, peer: 'durable ws', atMost: 1.35 },
  { name: `${ROOMS}: latency p99`, peer: 'durable ws', atMost: 2.5 },
  { name: `${ROOMS}: latency p50`, peer: 'durable ws', atMost: 2 },
  { name: `${ROOMS}: memory for a client`, peer: 'centrifugo', atMost: 1 },
  { name: `${ROOMS}: highest rate`, peer: 'durable ws', atLeast: 0.85 },
  { name: `${CURSORS}: CPU time`, atMost: 50 },
  { name: `${CURSORS}: latency p99 of a stored message`, atMost: 100 },
  ...['records fetched', 'stored', 'all bytes from Kafka'].map((what) => ({
    name: `gateways that share, without standbys: ${what} for a write`,
    side: 'eight gateways',
    peer: 'one gateway',
    atMost: 1.3,
  })),
  {
    name: 'gateways that share, with the same load on each: summed CPU time for a write',
    side: 'eight gateways',
    peer: 'four gateways',
    atMost: 1.15,
  },
  ...[
    { name: 'first join of 200, read', peer: 'their values', atMost: 5 },
    { name: 'first join of 200, CPU time', peer: 'bare SQLite', atMost: 6 },
    { name: 'tx.list of 5,000, CPU time', peer: 'bare SQLite', atMost: 4 },
    ...[
      'a page joins the large room',
      'all rooms are listed',
      'server code reads the large room',
    ].map((when) => ({ name: `longest stall while ${when}`, atMost: 50 })),
    ...['they are stored', 'pages read', 'server code reads the large room'].map((when) => ({
      name: `highest memory while ${when}`,
      atMost: 300,
    })),
  ].flatMap((goal) =>
    ['written', 'imported'].map((side) => ({ ...goal, name: `${ROWS}: ${goal.name}`, side })),
  ),
  { name: `${ROWS}: highest memory in a rebuild`, side: 'written', atMost: 300 },
  ...['written', 'imported'].map((side) => ({
    name: `${ROWS}: reconnect with one changed row, CPU time`,
    side: `${side}, large room`,
    peer: `${side}, small room`,
    atMost: 1.25,
  })),
  ...[
    { name: 'insert, CPU time for a row', peer: 'bare SQLite', atMost: 5 },
    { name: 'update, CPU time for a row', peer: 'bare SQLite', atMost: 3.5 },
    { name: 'rebuild, CPU time for a row', peer: 'bare SQLite', atMost: 2.5 },
    { name: 'written for an updated row', atMost: 12 },
    { name: 'sent to the disk for an updated row', atMost: 12 },
    ...['insert', 'update', 'rebuild', 'join of 200', 'query of 50'].map((work) => ({
      name: `${work}, longest stall`,
      atMost: 20,
    })),
    ...['insert', 'update', 'rebuild', 'reads'].map((work) => ({
      name: `${work}, highest memory`,
      atMost: 300,
    })),
  ].map((goal) => ({ ...goal, name: `${INDEXED}: ${goal.name}` })),
  ...[
    { name: 'download of a first visit', atMost: 25 },
    { name: "the page's heap", atMost: 5 },
    ...['first visit', 'reload', 'commit to page, median'].map((name) => ({
      name,
      peer: 'zero',
      atMost: 1,
    })),
    { name: "the servers' memory", peer: 'zero', atMost: 0.5 },
    { name: 'start and first copy', peer: 'zero', atMost: 2 },
    { name: 'first copy, longest stall', atMost: 20 },
    { name: 'first copy, highest memory', atMost: 300 },
  ].map((goal) => ({ ...goal, name: `50 of ${ROWS}: ${goal.name}` })),
  ...[
    'download of a first visit',
    'first visit',
    ...['a changed issue', 'a new comment', 'a new issue'].map(
      (it) => `commit to page, ${it}, median`,
    ),
  ].map((name) => ({
    name: `50 of 200,000 issues with 1,000,000 comments: ${name}`,
    peer: 'zero',
    atMost: 1,
  })),
  {
    name: 'stored queries: an offline reload shows 50 rows',
    side: '1,000 queries and 100,000 rows',
    peer: 'one query',
    atMost: 1.5,
  },
  { name: EDGE_ROWS.loneMessage, atMost: 15 },
  { name: EDGE_ROWS.refusedStranger, atMost: 0 },
  {
    name: '1,000 clients follow through a gateway: p99',
    side: 'gateway to kafka',
    peer: 'twice odradek, plus kafka',
    atMost: 1,
  },
  ...[
    '64 writers on 64 streams',
    'first reads of 1 to 100 messages',
    'one writer',
    'catch-up reads of 100 messages',
    '200 readers with long polls',
    '200 readers of server-sent events',
  ].map((title) => ({ name: `streams: ${title}`, peer: 'durable-streams', atLeast: 2 })),
  ...['shown', 'confirmed', 'shown, offline'].map((end) => ({
    name: `tracker: a move until it is ${end}`,
    side: '10,000 issues',
    peer: '100 issues',
    atMost: 2,
  })),
  {
    name: SQL_WRITES,
    side: 'odradek without its bridge',
    peer: 'a trigger that only inserts',
    atLeast: 0.85,
  },
  { name: SQL_WRITES, side: 'odradek with its bridge', peer: 'not followed', atLeast: 0.4 },
  { name: 'Postgres: from a commit to the page', side: 'median', atMost: 25 },
  ...['first copy of 1,000,000 rows', 'update of 500,000 rows'].map((side) => ({
    name: 'Postgres in bulk: other writes that wait 50 ms for a lock',
    side,
    atMost: 0,
  })),
  {
    name: 'open queries: a write that touches one, CPU time',
    side: '10,000 open',
    peer: '100 open',
    atMost: 2,
  },
  ...['a new row', 'a new child', 'a changed parent'].map((kind) => ({
    name: `open queries with relations: ${kind}, CPU time`,
    side: '10,000 open',
    peer: '100 open',
    atMost: 2,
  })),
  { name: '10,000 actors: steps', side: 'durable', peer: 'in memory', atLeast: 0.15 },
  ...['has taken them over', 'has created them'].map((side) => ({
    name: '1,000,000 actors: highest memory of a host',
    side,
    atMost: 300,
  })),
  { name: '1,000,000 actors: takeover', side: 'from the assignment', atMost: 5000 },
];

const figure = (value) =>
  value.toLocaleString('en', { maximumFractionDigits: value < 100 ? 2 : 0 });

export function goals(ofBench, edgeRows = {}) {
  const measurements = [
    ...ofBench,
    ...Object.entries(edgeRows).map(([key, median]) => ({
      name: EDGE_ROWS[key],
      side: 'odradek',
      median,
      unit: 'rows',
    })),
  ];
  const rows = GOALS.flatMap(({ name, side = 'odradek', peer, atMost, atLeast }) => {
    const [ours, theirs] = [side, peer].map((wanted) =>
      measurements.find((it) => it.name === name && it.side === wanted),
    );
    if (ours === undefined || (peer !== undefined && theirs === undefined)) return [];
    const value = ours.median / (theirs?.median ?? 1);
    const goal = atMost === undefined ? `at least ${figure(atLeast)}` : `at most ${figure(atMost)}`;
    const isReached = atMost === undefined ? value >= atLeast : value <= atMost;
    return [
      [
        GOALS.some((it) => it.name === name && (it.side ?? side) !== side)
          ? `${name}, ${side}`
          : name,
        `${figure(ours.median)} ${ours.unit}`,
        theirs === undefined ? '' : `${peer}: ${figure(theirs.median)}`,
        theirs === undefined ? '' : figure(value),
        theirs === undefined ? `${goal} ${ours.unit}` : goal,
        isReached ? 'yes' : '**no**',
      ],
    ];
  });
  if (rows.length === 0) return '';
  return `## Goals

Odradek has its default settings, so it flushes each record before it acknowledges or delivers it. Here a ratio is that of
the two medians of one run. The tables below have the details.

${table(['', 'Odradek', 'beside', 'ratio', 'goal', 'reached'], rows)}

`;
}
