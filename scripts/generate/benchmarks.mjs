// Creates docs/reference/benchmarks.md from figures/benchmarks.jsonl, which `npm run bench` writes.
import { goals } from './benchmark-goals.mjs';
import { notesOn } from './benchmark-limits.mjs';
import { GENERATED, table } from './markdown.mjs';

const figure = (value) => value.toLocaleString('en', { maximumFractionDigits: 2 });

export const machineOf = ({ machine }) =>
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

\`npm run bench -- --only profiles --peer kafka\` runs each workload once with a CPU profiler. The profiler runs in an
extra thread of the broker's process, so the CPU time shown for the broker includes the profiler's work.

Commit ${first.commit}, on ${machineOf(first)}.

The first table shows how the time of the cores is divided among the processes. The column \`broker\` is the broker that
is profiled. If the workload uses a cluster, \`followers\` are the other brokers. A core that waits for the disk counts
as idle.

${profileTable(measurements, 'cores')}

The second table shows what the main thread of the broker does. Native code consists mostly of system calls and
checksums. If all cores are busy, the thread sometimes has to wait for a free core. The profiler counts such a delay
as part of whatever the thread was doing at that moment. So these delays are spread over all columns.

${profileTable(measurements, 'thread')}

What the profiles show:

- **Kafka's producer without flush** is limited by the tool itself, which uses more CPU time than the broker. The cores
  are almost never idle, and most of the broker's busy time is in native code.
- **Kafka's producer with flush** sends five requests, and then has to wait until the broker has flushed them to the
  disk. With 1 KiB records, the cores are idle for much of the time.
- **Kafka's consumer** sends one request at a time, and then checks and parses the response. The broker's thread waits
  for most of the time.
- **With three replicas,** three broker processes share the same cores. Each of them receives, checks and writes every
  byte. The leader also sends every byte to each of its two followers. So a byte costs more than three times as much CPU
  time as with one replica.
- **10,000 partitions** keep the broker's main thread busy, and no single kind of work takes most of its time. After a
  kill, the broker begins a new leader epoch in every partition, and reads, checks and flushes every log. Only then does
  it accept clients. During this work, V8 uses background threads to compile code and to collect garbage. These threads
  compete with the main thread for the two cores. Node's option \`--v8-pool-size=1\` reduces this competition.
`;
};

const methodOf = (it) =>
  `Commit ${it.commit}, on ${machineOf(it)}. Rounds: ${it.rounds}.${hasWindow(it) ? ` Window: ${it.windowMs / 1000} s.` : ''}`;

const hasWindow = ({ name, unit }) =>
  unit.endsWith('/s') ||
  (/latency|for a message$|^1,000 members|^gateways|p99$|follow|^idle (clients|mirrors|KafkaJS)/.test(
    name,
  ) &&
    !name.startsWith('kill'));

const METHOD = `## Method

\`npm run generate\` creates this page from the results of the benchmark. This command measures all of them again. It
needs about 60 GB of free disk space. With \`--only tools,start,memory --keep\`, it measures only the README's comparison with Kafka:

\`\`\`sh
npm run bench -- --peer kafka,nats,rabbitmq,zookeeper,socket.io,centrifugo,durable-streams,zero --out scripts/generate/figures/benchmarks.jsonl
\`\`\`

- **Rounds.** Each row of a table is one candidate: a product, a configuration or a baseline. In one round, the
  candidates of a table are measured one after another, each after a warm-up. In most tables, the server runs on one
  core and the client on the other. Compare only the rows of one table: each table names its own commit and machine.
- **Window.** A rate or a latency is measured for at least this time, by default for 10 s. A table with a shorter window
  is a rough guide only. Such tables measured the command of a checkout, and all others the installed package.
- **Columns.** A table shows the median, the lowest and the highest result of the rounds. The ratio compares a
  candidate with the table's first row. In each round, the candidate's result is divided by that of the first row, and
  the table shows the median of these ratios. So you may get a different number if you divide the two medians yourself.
  In two places, the ratio is simply the candidate's median divided by the first row's median: in the tables
  \`produce latency\`, and in the row \`apache kafka\` of \`cold start to first record\`.
- **Raw rows.** A row whose name begins with \`raw\` is a baseline that shows the limit of the machine. It is a small
  program that moves the same bytes as a broker, but does not check them, organize them as a Kafka log or implement the
  protocol. The name says what the program does:
  - \`raw grouped append\` appends 64 batches at a time to a file, and flushes after each such write. It does not use
    the network.
  - \`raw loopback\` only transfers the bytes over a local connection.
  - \`raw ping-pong\` answers each request with a small response, and stores nothing.
  - \`raw loopback+append\` appends each request to a file, and then responds without a flush.
  - \`raw append+flush\` appends each request to a file, and responds only after a flush.
- **Flush.** With \`flush on\`, the broker flushes records to the disk before it acknowledges them. With \`flush off\`,
  it acknowledges them without a flush.
- **Clients.** A table that compares servers uses the same client for all of them. Only the tables whose titles
  begin with \`client:\` compare clients. In those for Kafka, all clients use the same broker, which stores its data in
  memory. Each client is used in the fastest way that its documentation shows.
- **Apache Kafka** runs with its default settings and a heap of 1 GiB. By default it leaves flushing to the operating
  system.
- **Replication.** Three broker processes, the client and all three data folders are on one machine. So the disk writes
  each record three times.
- **Failover.** The tables \`kill -9 of a leader\` show the time from the kill until a record that was sent after the
  kill is acknowledged by all in-sync replicas.
- **Start and memory.** The start lasts from the creation of the process until the first record is acknowledged, with an
  empty data folder. Kafka's folder is formatted beforehand. The memory is the resident size after 10 s without a client.
  The machine had \`NODE_EXTRA_CA_CERTS\` set, which delays every start of Node by the same time.
  Without it, both Node servers start sooner, and Odradek's ratio is higher.
- **Kafka's tools** are \`kafka-producer-perf-test\` and \`kafka-consumer-perf-test\`. A first run of each tool warms the
  broker up, and the first fifth of every later run is not counted. The tools share both cores with the
  broker, and the producer tool alone uses most of the CPU time. This producer has at most five batches of 16 KiB in
  flight. So with flush on, it has to wait for the broker's flush after every 80 KiB. The row \`raw append+flush\` shows
  how fast this machine can be with only five batches in flight. For that row, a minimal server replaces the broker,
  and the same requests come from a client that needs almost no CPU time. The consumer reads several GB from the start
  of a topic, so a part of them may come from the disk and not from the page cache.
- **10,000 partitions.** Every partition has its own XState actor (a running state machine), folder and files. The
  broker creates the folder only at the first write to the partition. So the time for creating the folders appears in
  the table \`first write to each\`, not in the table \`create\`. The row \`raw file calls\` creates, reads and flushes
  the same files without a broker. \`odradek without journal\` has \`odradek.log.journal.enable=false\`, so it flushes each
  log before it answers. With [the journal](../internals/log.md#the-journal) the logs are flushed later. The kill and the stop
  directly follow the writes, so \`start after kill -9\` and \`stop\` include those flushes.
- **AMQP.** The client is amqplib, with persistent messages, publisher confirms and an acknowledgement for each message.
  RabbitMQ is Debian's package, with its default settings.
- **ZooKeeper.** Three servers and the client share all cores and one disk. The client has 12 connections, four to each
  server. Each connection reads or writes its own node, with 32 requests in flight. The p99 is measured under this load.
  Apache ZooKeeper 3.9 runs with its default settings, and both products flush a write before they acknowledge it. Only
  one product runs at a time. So each measurement starts new servers, and first warms them up until their rates stop
  growing. The raw rows are a single server without replication.
- **Clients that follow a topic.** These consumers wait at the end of a topic for new records. Each record has 1,000
  bytes. The times are measured from the write of a record until its arrival at each client. 10,000 ms stands for ten
  seconds or more. In the row \`kafka over TCP\`, the clients connect directly to Apache Kafka. In all other rows they
  connect over WebSocket. In the row \`gateway to kafka\`, they reach Apache Kafka through Odradek's
  [gateway](../operating/gateway.md), which shares its core with Kafka. \`kafka, one client\` is Kafka's own delay. The last table
  compares the gateway with its goal: twice the p99 of a broker, plus the p99 of that one client. \`kafka over TCP\`
  is overloaded, so it is measured once, with the records of one second.
- **Idle clients** (\`--only idle\`). Four clients wait at each topic, and nothing is written. The window contains
  everything that the clients and the broker repeat, so the long windows are measured only once. Afterwards every client
  must receive a record. The brokers of both sizes run at the same time on one core, with a higher
  \`max.connections\`. Four times the clients may cost up to four times as much. For these tables, and for rooms without
  messages, other programs also ran on the machine, which can raise the CPU times.
  - \`consume\` is Odradek's client over WebSocket, without a group.
  - Each mirror has a broker in memory, and finds its topic as with a pattern. It fetches and checks for new topics every
    five seconds.
  - Each KafkaJS consumer has a group of its own and default settings. So it sends a Fetch and a Heartbeat every five
    seconds, which no broker can avoid. The clients that only send Fetch show the cost of one empty Fetch.
- **10,000 clients in 2,500 rooms** (\`--only rooms,rooms-rate,rooms-idle,rooms-reconnect --peer socket.io,centrifugo\`).
  Every client has its own connection. The clients publish in turn, evenly spaced, and each message of 200 bytes reaches
  the four members of its room. A load generator sends what each product's library would send, on bare sockets. It fails
  if a message is lost, repeated or out of its sender's order. CPU times and memory are the server's. Odradek has its
  default settings and limits, so it asks the app's rules, and flushes each message to the disk before it delivers it.
  It runs as \`startBroker\` inside an app's HTTP server, without flags for V8. All servers listen with the largest backlog.
  Socket.IO and Centrifugo check nothing and write nothing to the disk. Centrifugo keeps the last 100 messages of a room in
  memory. \`raw ws\` only passes the bytes on, with the package \`ws\`. \`durable ws\` also parses each message, and flushes it
  before it delivers it. All messages that arrive during a flush share the next one. The row with
  \`schema and async rule\` checks each message with Zod, and its write rule awaits a value that is at hand. A run on a Node before
  version 24 writes tables of its own, whose titles name the version.
  - The *latency* is measured at 1,000 messages a second. Each message is due within a certain millisecond. If the
    generator sends it later, the latency counts from the end of that millisecond. After a warm-up of 10 s, it is measured
    for 60 s (\`--room-seconds\`), so that full garbage collections count.
  - The *heap* is V8's, without the contents of buffers. \`v8.GCProfiler\` notes its size at each collection in the same
    window, which gives the bytes that are allocated and those that reach the old heap. The *live heap* is what a full
    collection leaves after the window, with all clients connected.
  - The *memory for a client* is the growth of the resident size, divided by the clients.
  - The *highest rate* is the highest at which the p99 stays under 100 ms for a quarter of the window. It is searched in
    steps, to within 8 %. The generator has one core, too. Where it uses nearly all of it, the generator may be the
    limit, and the server may be faster than its row says.
  - The *CPU time without messages* is measured for 25 s, in which each server but \`raw ws\` exchanges one heartbeat with
    each client. Here all servers run at the same time, each with its own clients.
  - In *10,000 clients reconnect*, all connections are reset, and other clients publish two messages to each room. The
    time lasts from the first new connection until every client has joined and has both messages. A client that is
    refused tries again within a second. Only here, Socket.IO runs with its connection state recovery, and the servers on
    \`ws\` keep all messages in memory.
- **A deploy** (\`--only deploy\`). 1,000 clients in one process each write once a second, while their server is
  replaced. It fails if a write is lost, repeated or out of order. The plain start has the same data, and no clients.
- **The tracker** (\`--only tracker\`) is the template, built for production, without Postgres, in Chromium with a profile on disk.
  A column renders 20 cards, and more on scrolling. A reload, with the server stopped, lasts from the navigation to the first frame
  in which all columns are shown and counted. A move to another column lasts from the key until the write is in IndexedDB and
  the card is laid out, or until it has come back from the server. A round gives the median of 5 reloads and of 40 moves.
- **Postgres** (\`--only postgres,postgres-writes,postgres-bulk\`) runs with \`fsync\` on, \`wal_level=logical\` and \`max_wal_size=4GB\`.
  It shares all cores with the server and the load. A room has 100 rows. The page is Odradek's client in Node, on a WebSocket.
  - *From a commit to the page* lasts from sending an update until the page has the row. Updates are up to 100 ms apart, at random.
  - An *idle bridge* is measured once: 11 s after its last work, and then with a page. A query is one round trip. The server's CPU time includes its broker.
  - For *writes*, each transaction of \`pgbench\` updates one of 10,000 rows. Each candidate gets a new database in each round.
    Rounds differ by more than the two triggers do, so their ratio is rough: Odradek's does more work than the plain one.
    Nobody reads what the plain trigger inserts, and the slot's stream is discarded, while Odradek's bridge also stores the rows.
    The *lag* is the time from a commit to the page, for a row that changes every 50 ms, and once more when the load has ended.
  - *In bulk* is measured once, until the log has all rows. Meanwhile a connection with \`lock_timeout = 50\` updates another row of
    the table, with pauses of 5 ms. Its longest write includes waits for the disk and for a core. The memory is sampled: the server's
    resident size, and the private memory of Postgres's largest connection. \`BENCH_POSTGRES_ROWS\` sets another size.
- **50 of 1,000,000 rows** (\`--only beside-zero --peer zero\`, with \`unshare\` and \`ip\`). A page in Chromium
  shows the 50 newest open issues of one table in Postgres, whose rows have about 300 bytes. Odradek has them all in one room.
  Zero 1.11.3 has one sync worker, no telemetry, and otherwise its defaults. The products run one after the other on all cores,
  each with a new database without \`fsync\`, in a network namespace that has only loopback. \`BENCH_POSTGRES_ROWS\` sets another size.
  - The *first copy* includes \`syncTable\`. Its *stall* is a delay of the server's event loop, and its *memory* is the highest resident
    size. \`--beside TARBALL\` adds that package of Odradek as \`other package\`.
  - A *visit* or a *reload* lasts from the navigation until the DOM has the right rows. Each first visit has a new profile.
    A round begins with a new database, and gives the median of three visits.
  - The *download* is what the WebSocket receives until a second after the page has loaded. The *heap* is read after a full
    collection, and includes buffers. The *scripts* are all that the page has loaded. Only Odradek's page has a mutation.
    [A profile](../internals/package.md#what-a-page-with-queries-downloads) shows what its script and its heap consist of.
  - *Commit to page* has 100 updates of visible rows, after ten that do not count. They are 30 to 50 ms apart. After 10 s without a
    change, or within 20 ms of the last, Odradek takes up to 20 ms longer.
  - The *servers' memory* is the summed proportional set size, without Postgres. For Zero that is \`zero-cache\` and the app's
    server for queries. It is read once after the copy, and once after all visits and commits.
  - *Offline*, the WebSocket is refused and the scripts are still served. After each reload Odradek's page calls its mutation.
    The run fails unless the next reload shows it, and Postgres has all calls in the end. Zero's writes are not measured.
- **50 of 200,000 issues with 1,000,000 comments** (\`--only relations-beside-zero --peer zero\`). It is set up and measured like the
  scenario above. The page shows the 50 newest open issues with one label, each with its owner and its last three comments. A fifth of
  the issues is open, and a tenth has the label. \`BENCH_ISSUES\` sets another size, with five comments for each issue.
  - Odradek has the labels as a list in the issue, and indexes it. Zero cannot filter by the items of a list, so it has a table of pairs and
    \`whereExists\`, and downloads one pair for each issue. Postgres has indexes for its order and its joins.
  - *Commit to page* has 100 commits of each kind. A new issue pushes the oldest one off the page.
  - The run fails unless the page has exactly the text that plain SQL gives, at each visit and after each commit.
- **Stored queries** (\`--only stored-queries\`). Two profiles of Chromium are on disk. A page has shown one query of 50 rows in the
  first. In the second it has also shown 999 others, which together have 100,000 rows of about 300 bytes, in one topic and room. Ten of
  them use another index and are later than the shown answer, so they may have newer versions of its rows. Then the server is stopped.
  - A *reload* lasts from the navigation until the DOM has the right rows. The two browsers reload in turn, and a round gives the
    median of 11 reloads, after two that do not count. The ten later answers may also have further rows for the list, so the page then
    searches all stored rows in the background. The answer is *complete* when that has ended, which counts from the navigation, too.
  - The *query that is not stored* finds its 50 rows among all stored ones. A round gives the median of three, each after a reload.
  - A *stall* is the time between two calls of a timer that is due every 4 ms. So it is the page's longest task, and up to 4 ms more.
- **Cursors** (\`--only rooms-cursors\`). Each of 1,000 members of one room changes its presence once a second, and a
  message is stored there every 310 ms. All members receive everything, but only 20 decode it and measure the latencies.
  These must get every message, and the last position of every cursor. The CPU time and the bytes include what the server
  does after the window to catch up, so an overloaded server shows more than 100 %.
- **Gateways on Apache Kafka** (\`--only rooms-gateways --peer kafka\`). 2,000 clients in 500 rooms publish 400 messages a
  second. Each client is on a gateway that a hash chooses, whatever its room. The gateways run as \`startGateway\` and share
  one core. Kafka shares the other with the generator, and its CPU time has a table of its own. Gateways that share have eight
  partitions, and with the same load on each, four get half of the clients and messages. Stored bytes are those of the data folders
  after a stop. All bytes from Kafka include the control topic, heartbeats and the headers of responses.
  \`--only rooms-gateways-busy\` sends 3,000 messages a second. Eight gateways on one core may fall behind then, and their CPU time
  counts until all is delivered. So it shows what a write costs at full load, and its latency is that of a queue.
- **The edge's rows** in the table of goals are counted in workerd, by the [command for the edge's figures](edge.md). A
  lone message comes from a connected page, wakes the object, and counts until the object sleeps again. The stranger sends a
  request without a token to a sleeping object.
- **The clients of rooms** (\`--only rooms-clients\`). 2,000 clients use their product's own library and server, and
  publish 1,000 messages a second in turn, for half of the window. They share one process and one core, so their CPU
  time adds to the latency.
  The CPU time for a delivery includes a quarter of that for publishing the message.
- **Streams** (\`--only streams,streams-reads --peer durable-streams\`). \`durable-streams\` is the protocol's reference
  server, \`@durable-streams/server\` 0.3.7, with its file storage. It flushes each append before it answers, as Odradek does.
  Odradek also asks the app's rules for each request, and has its default settings apart from the limits of a user.
  \`raw node:http\` flushes all waiting appends together into one file, reads from memory and checks nothing. A message is
  200 bytes of JSON, and each append has one. A load generator on bare sockets sends one request at a time on each
  connection, and does not ask for compression. It fails if a message is lost, repeated, changed or out of order.
  - *One writer* waits for each flush, so the disk decides about half of its time.
  - For *catch-up reads*, 32 readers each read a stream of their own from its start, again and again. So the reference
    server reads from the page cache, and Odradek from its cache of responses.
  - For *first reads*, each of these readers reads a new stream once from each of its offsets, so no response comes from a
    cache. The records were written just before. Older ones are slower, because 32 streams share a stretch of the log.
  - The *200 readers* follow ten streams. A stream's writer appends the next message when its 20 readers have the last
    one. A read is the arrival of one message at one reader.
- **Durable actors** (\`--only actors,million-actors\`). The machine is an account with a guard and an \`assign\`. Broker and
  host have their default settings. \`in memory\` runs XState's own actors on one core, and turns each step's persisted
  snapshot into JSON. For \`durable\`, the host has one core, and the broker shares the other with the sender. Each step is
  an event for the next actor, and counts when it is stored. The delays are measured at 100 calls a second.
  Of the million, 100,000 wait for a timer, and 1,000 get an \`ask\` every second. For a takeover the only host is killed,
  and a new process gets all four partitions. The time lasts until each of them has answered for an actor that was not in
  memory. The host that has created them is measured once. \`from the kill\` includes the six seconds after which the group gives a host up.
- **1,000,000 rows** (\`--only million-rows\`; \`BENCH_ROWS\` sets another number). Rows of 300 bytes are stored in random order. The
  large room has a tenth of them, and a small one 200. For \`written\`, server code publishes 200 at a time. For \`imported\`, a Kafka
  producer sends 5,000 at a time. Both servers have default settings apart from a user's rates, and start again before the
  reads, with their files in the page cache. \`bare SQLite\` is libsql with prepared statements, without rules, a log or a network.
  CPU times are those of all threads, and bytes those of system calls. No room has its first join twice, but \`tx.list\` reads
  the same room each time. A reconnect includes the new connection. A stall is a delay of the server's event loop. A deletion counts until
  the server has left its files alone for five seconds. A rebuild lasts from the creation of the process until all rooms are listed.
- **200,000 rows with two indexes** (\`--only row-cost,row-reads --beside TARBALL\`; \`BENCH_ROWS\` sets another number). A row has
  about 250 bytes and a random key. \`other package\` is the one that \`--beside\` names, here that of commit 2050c415. The servers
  have default settings, and may use all cores. CPU times are those of all threads.
  - For *insert* and *update*, server code publishes 1,000 rows at a time to one room. There are as many updates as rows. Each goes to a
    random row, and moves it in both indexes. A *rebuild* starts without the store, and reads the inserts and the updates from
    the log. Each of the three runs in a process of its own, ends with a query, and includes the server's start and stop.
  - \`bare SQLite\` is libsql with one table and the same indexes, in transactions of 10,000 rows. It has a write-ahead log,
    \`secure_delete\` and a cache of 32 MB, and does not flush. Its figure for a rebuild is the sum of its inserts and updates.
  - *Written* is what the process passes to system calls (\`wchar\` in \`/proc/self/io\`). *Sent to the disk* is what the
    kernel has to store for that (\`write_bytes\`). Both include the log.
  - A *stall* is a delay of the server's event loop, between its start and its stop. A rebuild is part of the start, and
    counts from when the store's folder is created. The 1,000 calls of \`publish\` are made in one turn of the loop,
    so their own time counts. The *memory* is the highest resident size.
  - For the *join* and the *query*, the rows are in rooms of 200. The server starts again before the reads, with its files in
    the page cache, and no room is read twice. A page joins, and server code queries an index.
- **Open queries** (\`--only open-queries\`). Two servers have the same room with 10,000 lists of three rows, and 100 users. Each user
  follows the two newest rows of one list, or of 100 lists. Server code adds one row after the other, each to the next list that is
  followed. The CPU time is that of all threads of the server, and includes storing the row.
- **Open queries with relations** (\`--only open-relations\`). The lists and the users are the same, but each query also has the owner and the
  two newest comments of its rows. A *new row* enters a window, a *new child* is a comment on the newest
  row, and a *changed parent* is the owner. Each write touches one query. A turn has 100 writes of one kind, and lasts until the pages have got them all.
- **Files** (\`--only files\`). A client uploads 1 GB in one request, and downloads it again. \`both\` is the speed of the two together, and the memory is
  the growth of the server's resident size. [The design](../internals/files-storage.md#memory-and-speed) describes the two bare servers.
- **Many rooms** (\`--only million-rooms\`). Two brokers with default settings share all cores with the client. A Kafka
  producer writes ten records of 150 bytes into each of their rooms, spread over the whole log. A join is that of a
  connected client, and a round takes the median of many joins to different rooms. For \`from the disk\`, the files are
  dropped from the page cache before each join. The broker reads whole batches, here ten of 128 KiB for a room, so the
  producer's batch size decides most of this time. The memory is the resident size, and is read once. The download is
  all that a new client receives, with the HTTP response. A start lasts from the creation of the process until a new
  client has the records of a room. Under load, the broker is killed while the producer writes 500,000 more records as
  fast as it can. Most of a start is the scan of the log's last segment, which the first start reads from the disk.`;

export const benchmarks = (measurements, edgeRows) => {
  const byName = groupBy(measurements.filter((it) => !it.name.startsWith(PROFILE)));
  const sections = [...byName].map(
    ([name, sides]) =>
      `## ${name}\n\n${methodOf(sides[0])}\n\n${table(
        ['', `median, ${sides[0].unit}`, 'lowest', 'highest', 'ratio'],
        sides.map((it) => [
          it.side,
          figure(it.median),
          figure(it.low),
          figure(it.high),
          it.ratio === undefined ? '' : `${figure(it.ratio)} of ${it.ratioTo}`,
        ]),
      )}${notesOn(sides)
        .map((note) => `\n\n${note}`)
        .join('')}`,
  );
  return `${GENERATED}

# Benchmarks

Each table names its commit and machine. The [method](#method) and the commands follow the results.

${goals(measurements, edgeRows)}${sections.join('\n\n')}
${profiles(measurements)}
${METHOD}
`;
};

const groupBy = (measurements) => {
  const groups = new Map();
  for (const it of measurements) groups.set(it.name, [...(groups.get(it.name) ?? []), it]);
  return groups;
};
