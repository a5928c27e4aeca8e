// Creates docs/benchmarks.md from docs/benchmarks.jsonl, which `npm run bench -- --out docs/benchmarks.jsonl` writes.
import { table } from './markdown.mjs';

const figure = (value) => value.toLocaleString('en', { maximumFractionDigits: 2 });

const machineOf = ({ machine }) =>
  `${machine.cores} cores (${machine.model}), ${machine.memoryGiB} GiB, Node ${machine.node}`;

const PROFILE = 'profile of the ';

/** One row for each workload, and one column for each share. */
const profileTable = (measurements, subject) => {
  const prefix = `${PROFILE}${subject}: `;
  const rows = [...groupBy(measurements.filter((it) => it.name.startsWith(prefix)))];
  return table(
    ['% of the time', ...(rows[0]?.[1] ?? []).map((it) => it.side)],
    rows.map(([name, shares]) => [
      name.slice(prefix.length),
      ...shares.map((it) => figure(it.median)),
    ]),
  );
};

const profiles = (measurements) => {
  const first = measurements.find((it) => it.name.startsWith(PROFILE));
  if (first === undefined) return '';
  return `
## Profiles

\`npm run bench -- --only profiles --peer kafka\` runs each workload once with a CPU profiler. The machine has
${machineOf(first)}.

This table shows who uses the cores. A core that waits for the disk counts as idle.

${profileTable(measurements, 'cores')}

This table shows what the main thread of the broker does. Native code consists mostly of system calls and checksums. If
all cores are busy, each share includes time in which the thread waits for a core.

${profileTable(measurements, 'thread')}
`;
};

export const benchmarks = (jsonl) => {
  const measurements = jsonl
    .trim()
    .split('\n')
    .filter(Boolean)
    .map((line) => JSON.parse(line));
  const byName = groupBy(measurements.filter((it) => !it.name.startsWith(PROFILE)));
  const usual = machineOf(measurements[0]);
  const { rounds, windowMs } = measurements[0];
  const noteOf = (it) =>
    machineOf(it) === usual && it.rounds === rounds
      ? ''
      : `${it.rounds} ${it.rounds === 1 ? 'round' : 'rounds'} on ${machineOf(it)}.\n\n`;
  const sections = [...byName].map(
    ([name, sides]) =>
      `## ${name}\n\n${noteOf(sides[0])}${table(
        ['', `median, ${sides[0].unit}`, 'lowest', 'highest', 'ratio'],
        sides.map((it) => [
          it.side,
          figure(it.median),
          figure(it.low),
          figure(it.high),
          it.ratio === undefined ? '' : `${figure(it.ratio)} of ${it.ratioTo}`,
        ]),
      )}`,
  );
  return `# Benchmarks

\`npm run generate\` creates this page from docs/benchmarks.jsonl. To measure again:
\`npm run bench -- --peer kafka,nats,rabbitmq,zookeeper --out docs/benchmarks.jsonl\`.

- **Method.** The candidates of a table take turns in one run, in ${rounds} rounds of ${windowMs / 1000} s each. The server runs on one
  core and the client on the other. The tables show medians, and the median of the ratios of all rounds.
- **Raw** is the limit of the machine for the same bytes, without checks, log and protocol.
- **Clients.** All candidates are measured with the same client. Only the tables \`client: ...\` compare clients. There
  all clients use the same broker, which stores its data in memory. Each client is used in the fastest way that its
  documentation shows.
- **Apache Kafka** runs with its default settings and a heap of 1 GiB. By default it leaves flushing to the operating
  system.
- **Replication.** Three broker processes, the client and all three data folders are on one machine. So the disk writes
  each record three times.
- **Kafka's tools** share both cores with the broker, and the producer tool alone uses most of them. This producer has
  at most five batches of 16 KiB in flight. So with flush on, it waits for a flush after every 80 KiB. The row \`raw
  append+flush\` sends the same requests to a minimal server, from a client that needs almost no CPU time.
- **10,000 partitions.** Every partition has its own XState actor, folder and files. A CPU profile of the start shows no
  single cause: garbage collection, the actors and the calls of the file system each take about a fifth of the time.
- **AMQP.** The client is amqplib, with persistent messages, publisher confirms and an acknowledgement for each message.
  RabbitMQ is Debian's package, with its default settings.
- **ZooKeeper.** Three servers and the client share all cores and one disk. The client has 12 connections, four to each
  server. Each connection reads or writes its own node, with 32 requests in flight. The p99 is measured under this load.
  Apache ZooKeeper 3.9 runs with its default settings, and both products flush a write before they acknowledge it. In
  each round, each product starts anew and is warmed up until its rates stop growing, while the other one does not run.
  The raw rows are a single server without replication.
- **Clients that follow a topic** connect over WebSocket, and each record has 1,000 bytes. The times are measured from
  the write of a record until its arrival at each client. 10,000 ms stands for ten seconds or more.

Unless a table says otherwise, the machine has ${usual}.

${sections.join('\n\n')}
${profiles(measurements)}`;
};

const groupBy = (measurements) => {
  const groups = new Map();
  for (const it of measurements) groups.set(it.name, [...(groups.get(it.name) ?? []), it]);
  return groups;
};
