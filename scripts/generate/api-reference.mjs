// Creates docs/reference/api.md and docs/reference/api/*.md, which describe everything that the npm package `odradek` exports. The
// descriptions come from the package's type declarations.
import { declarationsOf, updateTypes } from '../package/declarations.mjs';
import { NODE_ENTRIES, PAGE_ENTRIES } from '../package/entries.mjs';
import { GENERATED, table } from './markdown.mjs';
import { readDeclarations } from './api/model.mjs';
import { anchorOf, page } from './api/page.mjs';

/** `also` has types that the page documents although the entry does not export them. */
const ENTRIES = [
  {
    title: 'odradek',
    file: 'odradek.md',
    path: NODE_ENTRIES.index,
    intro:
      'The client: it sends and reads records, and administers a cluster. It is the same in Node and in a web page.',
    also: [
      'Endpoint',
      'GroupJoined',
      'HeaderInput',
      'MembershipActor',
      'MembershipSnapshot',
      'PassedOver',
      'RecordHeader',
      'ResetPolicy',
    ],
  },
  {
    title: 'Coordination',
    from: '`bus.coordination()`',
    file: 'coordination.md',
    path: 'packages/client/src/coordination/index.ts',
    intro:
      'The result of `await bus.coordination()`: the tree of nodes, sessions, locks, elections, membership and counters.',
  },
  {
    title: 'odradek/bus',
    file: 'bus.md',
    path: PAGE_ENTRIES.bus,
    intro: 'A bus for a page: a broker that all tabs of an origin share, with or without a server.',
    also: [
      'Appended',
      'BacklogSnapshot',
      'Fate',
      'MirrorSnapshot',
      'MirrorSelection',
      'MirroredTopic',
      'Notice',
      'Outbox',
      'RefusedLetter',
      'WorkerStatus',
    ],
  },
  {
    title: 'odradek/app',
    file: 'app.md',
    path: PAGE_ENTRIES.app,
    intro: 'An app with rooms: its topics, its rules, and the rooms of its pages.',
  },
  {
    title: 'odradek/rooms',
    file: 'rooms.md',
    path: NODE_ENTRIES.rooms,
    intro:
      'The keys and headers of rooms, for Kafka programs. It also has `defineApp` and `topic` with looser types than those of [`odradek/app`](app.md).',
  },
  {
    title: 'odradek/xstate',
    file: 'xstate.md',
    path: NODE_ENTRIES.xstate,
    intro: "Topics and rooms in an app's XState machines, and durable actors.",
  },
  {
    title: 'odradek/react',
    file: 'react.md',
    path: PAGE_ENTRIES.react,
    intro: 'React hooks for a bus and its rooms.',
  },
  {
    title: 'odradek/yjs',
    file: 'yjs.md',
    path: PAGE_ENTRIES.yjs,
    intro: 'A Yjs document in a room.',
  },
  {
    title: 'odradek/postgres',
    file: 'postgres.md',
    path: NODE_ENTRIES.postgres,
    intro: "Rooms beside the app's own Postgres.",
  },
  {
    title: 'odradek/edge',
    file: 'edge.md',
    path: PAGE_ENTRIES.edge,
    intro: "An app's rooms, streams and actors in Cloudflare's Durable Objects.",
  },
  {
    title: 'odradek/files',
    file: 'files.md',
    path: PAGE_ENTRIES.files,
    intro: 'Attaches files to the records of rooms, and shows them, also offline.',
  },
  {
    title: 'odradek/storage',
    file: 'storage.md',
    path: PAGE_ENTRIES.storage,
    intro: 'Storages for `openRooms` outside a browser.',
  },
  {
    title: 'odradek/debug',
    file: 'debug.md',
    path: PAGE_ENTRIES.debug,
    intro: 'A log of what a client of rooms sends, receives and decides.',
  },
  {
    title: 'odradek/tanstack-db',
    file: 'tanstack-db.md',
    path: PAGE_ENTRIES['tanstack-db'],
    intro: 'A topic as a live collection of TanStack DB.',
  },
  {
    title: 'odradek/state',
    file: 'state.md',
    path: PAGE_ENTRIES.state,
    intro: 'State that an application computes from the events of a topic.',
  },
  {
    title: 'odradek/transactions',
    file: 'transactions.md',
    path: NODE_ENTRIES.transactions,
    intro:
      'Transactions: records of several topics, and the offsets of a group, are committed together or not at all.',
  },
  {
    title: 'odradek/testing',
    file: 'testing.md',
    path: NODE_ENTRIES.testing,
    intro: 'A broker for a test, in memory.',
  },
  {
    title: 'odradek/vite',
    file: 'vite.md',
    path: NODE_ENTRIES.vite,
    intro: 'A plugin for Vite.',
  },
  {
    title: 'odradek/broker',
    file: 'broker.md',
    path: NODE_ENTRIES.broker,
    intro: 'A broker in the same Node process.',
  },
  {
    title: 'odradek/outbox',
    file: 'outbox.md',
    path: NODE_ENTRIES.outbox,
    intro: 'An outbox: records wait on a local broker until a server has them.',
  },
  {
    title: 'odradek/assignors',
    file: 'assignors.md',
    path: NODE_ENTRIES.assignors,
    intro: 'The assignors of the classic protocol for consumer groups.',
  },
  {
    title: 'odradek/console',
    file: 'console.md',
    path: PAGE_ENTRIES.console,
    intro: 'The web console, as an element of your own page.',
  },
  {
    title: 'odradek/cluster',
    file: 'cluster.md',
    path: PAGE_ENTRIES.cluster,
    intro: 'Several brokers in one page, for demos and tests.',
  },
  {
    title: 'odradek/shared-broker',
    file: 'shared-broker.md',
    path: PAGE_ENTRIES['shared-broker'],
    intro: 'One broker for all tabs of an origin, without the rest of a bus.',
  },
  {
    title: 'odradek/broker-host',
    file: 'broker-host.md',
    path: PAGE_ENTRIES['broker-host'],
    intro: 'A broker in a web worker that the application has written.',
  },
  {
    title: 'odradek/kafkajs-socket',
    file: 'kafkajs-socket.md',
    path: NODE_ENTRIES['kafkajs-socket'],
    intro:
      'WebSocket connections for the library KafkaJS. A page has only the options `url` and `protocols`.',
  },
  {
    title: 'odradek/kafkajs-page-bundle',
    file: 'kafkajs-page-bundle.md',
    path: NODE_ENTRIES['kafkajs-page-bundle'],
    intro: 'Options for esbuild, with which the library KafkaJS runs in a page.',
  },
];

/** Resolves to the texts of the pages by path. */
export async function apiReference() {
  await updateTypes();
  const pages = new Map();
  /** The page that documents each declaration first. Different declarations can have the same name. */
  const known = new Map();
  const rows = [];
  const undocumented = [];
  const texts = await declarationsOf(ENTRIES.map(({ path }) => path));
  for (const [at, { title, from = `\`${title}\``, file, intro, also = [] }] of ENTRIES.entries()) {
    const { exported, declared } = readDeclarations(texts[at]);
    const missing = also.filter((name) => !declared.has(name));
    if (missing.length > 0)
      throw new Error(
        `${title} has no type ${missing.join(', ')}: adapt the list in scripts/generate/api-reference.mjs`,
      );
    const chosen = [...new Set([...exported.values(), ...also])]
      .map((name) => declared.get(name))
      .filter((it) => it !== undefined);
    undocumented.push(...chosen.flatMap(withoutComment).map((name) => `${title}: ${name}`));
    const isElsewhere = (it) => known.has(keyOf(it));
    const declarations = chosen.filter((it) => !isElsewhere(it));
    const elsewhere = new Map(
      chosen.filter(isElsewhere).map((it) => [it.name, known.get(keyOf(it))]),
    );
    pages.set(`docs/reference/api/${file}`, page({ title, intro, declarations, elsewhere }));
    for (const { name, text, doc } of declarations) {
      known.set(keyOf({ name, text }), file);
      rows.push([`[\`${name}\`](api/${file}#${anchorOf(name)})`, from, firstSentence(doc)]);
    }
  }
  if (undocumented.length > 0)
    throw new Error(
      `public functions and classes need a comment for their callers:\n${undocumented.join('\n')}`,
    );
  rows.sort(([a], [b]) => a.localeCompare(b, 'en'));
  pages.set(
    'docs/reference/api.md',
    `${[GENERATED, '# API reference', table(['Name', 'Import from', 'What it is'], rows)].join('\n\n')}\n`,
  );
  return pages;
}

const keyOf = ({ name, text }) => `${name} ${text}`;

/** Ends before a list, an example or a new paragraph. */
const firstSentence = (doc) =>
  /^[\s\S]*?(?:\.(?=\s|$)|(?=\n\n|\n- |\n```|$))/
    .exec(doc)[0]
    .replaceAll('\n', ' ')
    .replace(/:$/, '.');

/** Returns the functions, classes and methods without a comment. Types need none. */
const withoutComment = ({ name, kind, doc, members }) => [
  ...(doc === '' && !kind.startsWith('TS') ? [name] : []),
  ...(doc === '' && kind === 'TSDeclareFunction' ? [name] : []),
  ...members.filter((it) => it.isMethod && it.doc === '').map((it) => `${name}.${it.name}`),
];
