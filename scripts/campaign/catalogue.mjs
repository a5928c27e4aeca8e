// The campaigns of `npm run campaign`: tests and simulations that search for bugs for hours. Each campaign is divided
// into short runs, called turns. A turn takes up to a few minutes and has its own seed. Most campaigns also run in
// the suites, in a shortened form.
import { LONG_TESTS } from '../long-tests.mjs';

const inFolder = (folder) => (name) => `${folder}/${name}.test.ts`;

/**
 * The fields of a campaign:
 *
 * - `test`: test files that read TEST_SEED and TEST_ROUNDS (test/support/campaign.ts)
 * - `project`: one or several projects of vitest; the default is `system` and `campaign`
 * - `variables`: additional environment variables
 * - `simulate`: arguments of scripts/simulate.mjs
 * - `rounds`: the work of one turn. For a simulation, this is the number of seeds. Without it, a test does as much
 *   work as in the suites.
 * - `script`: a separate script. With `takesTurnNumber`, its last argument is a number that grows by one with each turn.
 * - `isAlone`: the campaign measures time, so nothing else may run at the same time.
 */
export const CAMPAIGNS = [
  {
    name: 'histories',
    what: 'simulated clusters of three brokers under every kind of fault, 120 s each',
    simulate: ['--shape', 'one', '--brokers', '3'],
    rounds: 30,
  },
  {
    name: 'mixed-histories',
    what: 'the same with three to seven brokers, some of them in browser tabs',
    simulate: ['--shape', 'one', '--brokers', 'mixed', '--tabs', 'mixed'],
    rounds: 15,
  },
  {
    name: 'lone-histories',
    what: 'the same with single brokers',
    simulate: ['--shape', 'each'],
    rounds: 30,
  },
  {
    name: 'known-bugs',
    what: 'known bugs of real brokers, each of which the simulator must find',
    script: ['scripts/mutants.mjs', '--write', '--part'],
    takesTurnNumber: true,
  },
  {
    name: 'requests',
    what: 'damaged requests of every API against a broker in the same process',
    test: 'test/fuzz/broker.test.ts',
    rounds: 50_000,
  },
  {
    name: 'kills',
    what: 'kill -9 of one broker or of all three, with acks=all',
    test: 'test/cluster/kills.test.ts',
    rounds: 15,
  },
  {
    name: 'restarts',
    what: 'kill -9 and SIGTERM of a single broker, under load and while it starts',
    test: [
      'test/crash/kill-loop.test.ts',
      'test/crash/orderly-stop.test.ts',
      'test/client/broker-restarts.test.ts',
    ],
    rounds: 25,
  },
  {
    name: 'transactions',
    what: 'kill -9 of brokers during transactions',
    test: 'test/transactions/kills.test.ts',
    rounds: 8,
  },
  {
    name: 'queues',
    what: 'members of a queue that crash while they work',
    test: 'test/share-groups/crashing-members.test.ts',
    rounds: 20,
  },
  {
    name: 'coordination',
    what: 'locks and the coordination tree, while leaders are killed and lock holders hang',
    test: ['test/coordination/history.test.ts', 'test/coordination/lock.test.ts'],
    rounds: 5,
  },
  {
    name: 'corruption',
    what: 'damaged bytes in the files of a stopped broker',
    test: 'test/faults/corruption.test.ts',
    rounds: 8,
  },
  {
    name: 'batches',
    what: 'damaged record batches and compressed data',
    test: 'test/fuzz/batches.test.ts',
    rounds: 20_000,
  },
  {
    name: 'sockets',
    what: 'damaged requests over TCP and WebSocket',
    test: 'test/fuzz/socket.test.ts',
    rounds: 20_000,
  },
  {
    name: 'offline',
    what: 'a browser that writes offline, is killed, and meets restored servers, long absences, slow links, wrong clocks, other users and other versions',
    test: ['test/page/offline.test.ts', 'test/offline/promise.test.ts'],
    rounds: 3,
  },
  {
    name: 'tabs',
    what: 'tabs that share a bus, while the leading tab is closed, crashes or hangs',
    test: 'test/page/bus.test.ts',
    rounds: 4,
  },
  {
    name: 'browser-storage',
    what: 'workers, pages and browsers that are killed while they write to OPFS and IndexedDB',
    test: 'test/page/storage.test.ts',
    rounds: 4,
  },
  {
    name: 'storages',
    what: 'pages in Chromium, Firefox and WebKit, with OPFS and with IndexedDB',
    test: [
      ...['packages/storage/', 'packages/transport/', 'packages/web/', 'test/browser/'],
      ...['browser-failures', 'frozen-tab', 'pieces', 'rooms', 'shared-list'].map(
        inFolder('test/page'),
      ),
    ],
    project: ['browser', 'firefox', 'webkit', 'system'],
    variables: { TEST_BROWSERS: 'all' },
    rounds: 1,
  },
  {
    name: 'clients',
    what: 'the whole test suite of the client in a page, with the bundle of `npm run build`',
    test: 'test/browser/client-suite.test.ts',
    project: 'bundle',
    variables: { TEST_CLIENTS: 'all' },
    rounds: 1,
  },
  {
    name: 'postgres',
    what: '50 pages call mutations while their servers and Postgres are killed',
    test: 'test/postgres/kills.test.ts',
    rounds: 3,
  },
  {
    name: 'postgres-tables',
    what: 'rooms follow tables through random DML, DDL, deploys, kills and restores',
    test: 'test/postgres/random/random.test.ts',
    rounds: 9,
  },
  {
    name: 'yjs',
    what: '100,000 keystrokes in a Yjs document, each a write of its own',
    test: 'test/yjs/keystrokes.test.ts',
    variables: { TEST_KEYSTROKES: 'each' },
    rounds: 1,
  },
  {
    name: 'yjs-damage',
    what: 'Yjs updates with flipped bits',
    test: 'test/yjs/damaged-updates.test.ts',
    rounds: 600,
  },
  {
    name: 'no-lost-word',
    what: 'text and rows in a browser, through reloads, closed tabs, refusals, cleared storage and a restore',
    test: 'test/rooms/no-lost-word/story.test.ts',
    rounds: 3,
  },
  {
    name: 'slow-upload',
    what: "an upload that takes longer than other requests may on the broker's port",
    test: 'test/files/serving/slow-upload.campaign.ts',
  },
  {
    name: 'frameworks',
    what: 'rooms in Express, Fastify, Hono, Next.js and Vite, with the installed package',
    test: 'test/rooms/frameworks.campaign.ts',
  },
  {
    name: 'installations',
    what: 'the package in all runtimes, bundlers and test runners; writes the table of docs/reference/installation.md',
    test: 'test/installations/',
    rounds: 100,
    variables: { TEST_INSTALLATIONS: 'all' },
  },
  {
    name: 'properties',
    what: 'unit tests with random cases: log, replication, quorum, coordinator, codecs, protocol',
    test: [
      ...['coordinator', 'compression', 'log', 'protocol', 'quorum'].map((it) => `packages/${it}/`),
      'packages/broker/src/parts/cluster/controller/small-cluster.test.ts',
    ],
    project: 'unit',
    rounds: 100,
  },
  {
    name: 'frames',
    what: 'damaged frames against the decoder',
    test: 'test/fuzz/decoder.test.ts',
    rounds: 1_000_000,
  },
  {
    name: 'parsers',
    what: 'damaged and expensive inputs against the parsers that strangers reach, with budgets for memory and work',
    test: 'test/fuzz/parsers/',
    project: 'parsers',
    rounds: 20_000,
  },
  {
    name: 'apache-kafka',
    what: 'comparison with the responses, files and tools of Apache Kafka; needs Java and Maven',
    test: [
      'test/java',
      'test/same-answers',
      'test/amqp/gateway.test.ts',
      'test/client/apache-kafka.campaign.ts',
      'test/client/gateway-apache-kafka.campaign.ts',
      'test/command/administration.test.ts',
      'test/interop',
      'test/links/apache-kafka.campaign.ts',
      'test/move',
      'test/security/access-matrix.test.ts',
      'test/security/acl-command.test.ts',
      'test/security/quotas.test.ts',
      'test/transactions/client.test.ts',
    ],
    variables: { TEST_KAFKA: '1' },
    rounds: 1,
  },
  {
    name: 'kafka-streams',
    what: 'kill -9 of brokers while Kafka Streams counts records with exactly-once; needs Java and Maven',
    test: 'test/kafka-applications/streams.campaign.ts',
    rounds: 6,
  },
  {
    name: 'kafka-connect',
    what: 'kill -9 of brokers while Kafka Connect runs a source and a sink in distributed mode; needs Java and Maven',
    test: 'test/kafka-applications/connect.campaign.ts',
    rounds: 6,
  },
  {
    name: 'gateway',
    what: 'the client in a page, offline tabs and the demo, through two gateways in front of three Apache Kafka brokers',
    test: [
      'test/browser/client-suite.test.ts',
      'test/page/offline.test.ts',
      'test/page/demo-server.test.ts',
    ],
    project: ['browser', 'system'],
    variables: { TEST_GATEWAY: '1', TEST_CLIENTS: 'all' },
    rounds: 1,
  },
  {
    name: 'rooms',
    what: 'rooms in the simulator: brokers, room servers and browsers fail while users lose and regain their rights',
    test: 'test/rooms/simulation.test.ts',
    rounds: 20,
  },
  {
    name: 'room-model',
    what: 'generated writes, edits, erasures, deploys, restores and moves, after which every reader must agree with the model of a room',
    test: 'test/rooms/model/model.test.ts',
    rounds: 50,
  },
  {
    name: 'query-model',
    what: 'generated queries, mutations of several tables and changes of views, with a search of each frame for what is hidden',
    test: 'test/rooms/model/firm/firm.test.ts',
    rounds: 40,
  },
  {
    name: 'device-model',
    what: 'generated queries of one device, online and offline and across crashes, whose every render must fit the history of the rows',
    test: 'test/rooms/model/device/device.test.ts',
    rounds: 100,
  },
  {
    name: 'release-model',
    what: 'generated releases of an app that add, retire, rename and hide fields, with rollbacks, old pages and bursts of rechecks',
    test: 'test/rooms/model/releases/releases.test.ts',
    rounds: 40,
  },
  {
    name: 'room-model-shared',
    what: 'the model of a room, with presence, on gateways that share the partitions and join, leave, freeze, die, are cut off, fill their disks and run two releases',
    test: 'test/rooms/model/model.test.ts',
    variables: { TEST_SHARED: '1' },
    rounds: 20,
  },
  {
    name: 'query-model-shared',
    what: 'the model of queries and views on such gateways, with rechecks while an owner is frozen',
    test: 'test/rooms/model/firm/firm.test.ts',
    variables: { TEST_SHARED: '1' },
    rounds: 15,
  },
  {
    name: 'rooms-with-peers',
    what: 'the simulated tests of rooms, with peers for each server whose test does not rule that out',
    test: ['packages/simulator/src/rooms/', 'test/rooms/live-queries/', 'test/rooms/plain-rows'],
    project: ['unit', 'system'],
    variables: { TEST_PEERS: '1' },
  },
  {
    name: 'query-races',
    what: 'live queries with slow scans, slow pages, rechecks and reconnects, while writes never pause',
    test: 'test/rooms/live-queries/races.test.ts',
    rounds: 40,
  },
  {
    name: 'unruly',
    what: "floods and damaged requests of one user, in the rooms' wire format and over HTTP, against a server with a heap of 128 MB",
    test: 'test/rooms/unruly/unruly.test.ts',
    rounds: 450,
  },
  {
    name: 'field-service-kafka',
    what: 'queries, tables and views on two gateways in front of Apache Kafka; needs Java and Maven',
    test: 'test/rooms/field-service/apache-kafka.campaign.ts',
    rounds: 1,
  },
  {
    name: 'bank-kafka',
    what: 'transfers between accounts on gateways that share the partitions of Apache Kafka and are killed, also beside a gateway of c8019ccf; needs Java and Maven',
    test: 'test/rooms/bank/apache-kafka.campaign.ts',
    rounds: 4,
  },
  {
    name: 'team-chat-kafka',
    what: 'examples/team-chat on two gateways in front of Apache Kafka, while each of them is killed; needs Java and Maven',
    test: 'test/rooms/team-chat/apache-kafka.campaign.ts',
    rounds: 1,
  },
  {
    name: 'streams',
    what: 'the conformance tests of Durable Streams, with the requests spread over three brokers and over two gateways',
    test: 'test/streams/conformance.campaign.ts',
  },
  {
    name: 'streams-kafka',
    what: 'the conformance tests of Durable Streams on two gateways in front of Apache Kafka; needs Java and Maven',
    test: 'test/streams/apache-kafka.campaign.ts',
  },
  {
    name: 'streams-kills',
    what: 'kill -9 of brokers while idempotent producers append to streams over HTTP, and readers follow them',
    test: 'test/streams/kills.campaign.ts',
    rounds: 8,
  },
  {
    name: 'edge-idle',
    what: 'a Durable Object in workerd with 100 idle pages, and the cost of waking it',
    test: 'test/edge/idle.campaign.ts',
    rounds: 1,
  },
  {
    name: 'edge-rows',
    what: 'the rows that a Durable Object writes for a lone message, and for a refused stranger',
    test: 'test/edge/billed-rows.campaign.ts',
    rounds: 1,
  },
  {
    name: 'edge-load',
    what: '1 GB through a Durable Object to slow readers, and kill -9 of workerd during writes',
    test: 'test/edge/load.campaign.ts',
    rounds: 20,
  },
  {
    name: 'edge-cycles',
    what: 'a broker starts and stops 10,000 times on the storage of a Durable Object',
    test: 'test/edge/upkeep.test.ts',
    rounds: 10_000,
  },
  {
    name: 'actors',
    what: 'money moves between 1,000 durable actors in the simulator, while hosts and brokers fail',
    test: 'test/actors/simulation.test.ts',
    rounds: 10,
  },
  {
    name: 'actor-machines',
    what: 'random machines run as durable actors that are loaded after each step, and with `createActor`',
    test: 'test/actors/same-as-xstate.test.ts',
    rounds: 2000,
  },
  {
    name: 'actor-kills',
    what: 'the same with real processes: kill -9 and SIGSTOP of three hosts and three brokers',
    test: 'test/actors/kills.campaign.ts',
    rounds: 8,
  },
  {
    name: 'actors-kafka',
    what: 'examples/orders and the 1,000 accounts on Apache Kafka, while hosts are killed and frozen; needs Java and Maven',
    test: 'test/actors/apache-kafka.campaign.ts',
    rounds: 6,
  },
  {
    name: 'amqp',
    what: 'kill -9 of brokers while AMQP clients send and receive, and damaged AMQP frames',
    test: [
      'test/amqp/cluster.test.ts',
      'test/amqp/damaged-frames.test.ts',
      'test/amqp/frozen-broker.campaign.ts',
    ],
    rounds: 10,
  },
  {
    name: 'upgrades',
    what: 'clusters that change from earlier commits to this one, broker by broker, and tabs of two versions; needs the git history and npm',
    test: ['test/compatibility/upgrades.campaign.ts', 'test/compatibility/tabs.campaign.ts'],
    rounds: 1,
  },
  {
    name: 'amqp-clients',
    what: "Qpid JMS, Spring JMS, Qpid Proton, pika and RabbitMQ's client for AMQP 1.0; needs Java, Maven and Python",
    test: 'test/amqp/other-clients.campaign.ts',
    rounds: 1,
  },
  {
    name: 'amqp-owners',
    what: 'the gateways of a busy queue are killed, frozen and stopped',
    test: 'test/amqp/owner-faults.campaign.ts',
    rounds: 6,
  },
  {
    name: 'rabbitmq',
    what: "the same random operations on RabbitMQ and on Odradek; needs Debian's rabbitmq-server",
    test: 'test/amqp/rabbitmq.campaign.ts',
    rounds: 300,
  },
  {
    name: 'celery',
    what: 'Celery with its default settings, on one broker and on three; needs Python',
    test: 'test/amqp/celery.campaign.ts',
    rounds: 1,
  },
  {
    name: 'kazoo',
    what: "kazoo's own tests against Apache ZooKeeper and Odradek; writes the figures of docs/reference/zookeeper-tests.md; needs Java, Maven and Python",
    script: ['test/zookeeper/kazoo/main.mjs'],
  },
  {
    name: 'zookeeper-order',
    what: "kill -9 of brokers while ZooKeeper's clients write without waiting for each response, and damaged requests",
    test: ['test/zookeeper/cluster.test.ts', 'test/zookeeper/sessions.test.ts'],
    rounds: 10,
  },
  {
    name: 'zookeeper-apache',
    what: 'random requests to Apache ZooKeeper and Odradek, the import of a tree, and zkCli; needs Java and Maven',
    test: 'test/zookeeper/apache.campaign.ts',
    rounds: 10,
  },
  {
    name: 'zookeeper-locks',
    what: 'kill -9 of brokers while kazoo clients contend for a lock; needs Python',
    test: ['test/zookeeper/locks.campaign.ts', 'test/zookeeper/locks-history.test.ts'],
    rounds: 8,
  },
  ...LONG_TESTS.map((files, at) => ({
    name: `long-tests-${at + 1}`,
    what: `part ${at + 1} of the longest tests, with new seeds`,
    test: files,
    project: ['unit', 'system', 'browser'],
  })),
  {
    name: 'moves',
    what: 'a topic of a million records moves to Apache Kafka and back, while a producer and three groups go on',
    test: 'test/move/there-and-back.test.ts',
    variables: { TEST_KAFKA: '1' },
    rounds: 1_000_000,
    isAlone: true,
  },
  {
    name: 'strangers',
    what: 'expensive and damaged inputs over sockets against a broker with a heap of 256 MB, while other clients must wait less than 200 ms',
    test: 'test/fuzz/strangers/strangers.campaign.ts',
    rounds: 10,
    isAlone: true,
  },
  {
    name: 'timings',
    what: 'delays for other clients after faults and greedy clients, and times of pages, compared with limits for this machine',
    test: [
      'test/cluster/idle.campaign.ts',
      ...['kills', 'moves', 'reads', 'scale', 'voters'].map(inFolder('test/cluster')),
      ...['bad-clients', 'connections', 'greedy-clients'].map(inFolder('test/faults')),
      ...['bus', 'demo', 'frozen-tab', 'mirror'].map(inFolder('test/page')),
      'test/console/million.test.ts',
      'test/fuzz/batches.test.ts',
      'test/speed',
    ],
    variables: { TEST_TIMINGS: 'measure', TEST_BROWSERS: 'all' },
    rounds: 4,
    isAlone: true,
  },
  {
    name: 'speed',
    what: 'throughput, start and memory as ratios to the limits of the machine',
    script: ['scripts/budgets.mjs'],
    isAlone: true,
  },
];
