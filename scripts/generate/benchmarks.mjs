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

\`npm run bench -- --only profiles --peer kafka\` runs each workload once with a CPU profiler, whose own thread counts as
part of the broker. The machine has ${machineOf(first)}.

This table shows who uses the cores. A core that waits for the disk counts as idle.

${profileTable(measurements, 'cores')}

This table shows what the main thread of the broker does. Native code consists mostly of system calls and checksums. If
all cores are busy, each share includes time in which the thread waits for a core.

${profileTable(measurements, 'thread')}

What the profiles show:

- **Kafka's producer without flush** is limited by the tool itself, which uses more CPU time than the broker. The cores
  are almost never idle, and most of the broker's busy time is in native code.
- **Kafka's producer with flush** waits for the disk after every five requests. With 1 KiB records, the cores are idle
  for much of the time.
- **Kafka's consumer** sends one request at a time, and then checks and parses the response. The broker's thread waits
  for most of the time.
- **Three replicas** are three processes on the same cores. Each of them receives, checks and writes every byte, and the
  leader also sends it twice. So a byte costs more than three times the CPU time that it costs with one replica.
- **10,000 partitions** keep the broker's main thread busy, and no single part dominates. After a kill, the broker
  begins a new leader epoch in every partition, and reads, checks and flushes every log. Only then does it accept
  clients. V8 compiles the code and collects garbage in other threads, which compete with the main thread for the two
  cores. Node's option \`--v8-pool-size=1\` reduces this competition.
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
- **10,000 partitions.** Every partition has its own XState actor, folder and files. The folder is created by the first
  write to the partition, so its cost is in \`first write to each\`, not in \`create\`. The row \`raw file calls\` creates,
  reads and flushes the same files without a broker.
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
