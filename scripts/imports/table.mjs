// Who may import whom. The linter enforces this table (rule.mjs), and `npm run generate` prints it in
// docs/internals/architecture.md. A new entry changes the design of the whole system.

const BASE = ['protocol', 'ports'];
const HOST = ['broker', 'client', 'storage', 'transport', 'compression', ...BASE];

/**
 * For each package and the demo:
 *
 * - `imports`: other packages, or single entry points of them
 * - `types`: packages of which it may import only types
 * - `uses`: `libraries` from npm, the modules of `node`, or both
 */
export const PACKAGES = {
  protocol: { imports: [], uses: [] },
  ports: { imports: [], uses: [] },
  log: { imports: BASE, uses: [] },
  // The broker connects these four, and hands them the log.
  quorum: { imports: BASE, types: ['log'], uses: ['libraries'] },
  replication: { imports: BASE, types: ['log'], uses: ['libraries'] },
  coordinator: { imports: BASE, types: ['log'], uses: ['libraries'] },
  client: { imports: BASE, types: ['log'], uses: ['libraries'] },
  broker: {
    imports: ['replication', 'coordinator', 'quorum', 'log', ...BASE],
    uses: ['libraries'],
  },
  amqp: { imports: ['client', ...BASE], uses: ['libraries'] },
  zookeeper: { imports: ['quorum', ...BASE], uses: ['libraries'] },
  rooms: { imports: ['client', ...BASE], uses: ['libraries'] },
  actors: { imports: ['rooms', 'client', ...BASE], uses: ['libraries'] },
  simulator: {
    imports: [
      'actors',
      'rooms',
      'broker',
      'client',
      'storage/memory',
      'storage/journal',
      'storage/blobs/memory',
      ...BASE,
    ],
    uses: ['libraries'],
  },
  storage: { imports: ['ports'], uses: ['libraries', 'node'] },
  transport: { imports: ['ports'], uses: ['libraries', 'node'] },
  compression: { imports: ['ports'], uses: ['libraries', 'node'] },
  http: { imports: ['rooms', 'client', 'transport', ...BASE], uses: ['libraries', 'node'] },
  node: {
    imports: [
      'http',
      'amqp',
      'zookeeper',
      'postgres',
      'rooms',
      'web/rooms-options',
      'web/sign-out',
      'web/storage',
      ...HOST,
    ],
    uses: ['libraries', 'node'],
  },
  web: { imports: ['rooms', ...HOST], uses: ['libraries', 'node'] },
  edge: { imports: ['web', 'http', 'actors', 'rooms', ...HOST], uses: ['libraries', 'node'] },
  cli: {
    imports: ['node', 'actors/operator', 'rooms', 'client', ...BASE],
    uses: ['libraries', 'node'],
  },
  state: { imports: ['rooms', 'client', 'ports'], uses: ['libraries'] },
  react: { imports: ['rooms', 'web/files', 'ports'], uses: ['libraries'] },
  yjs: { imports: ['rooms', 'client', ...BASE], uses: ['libraries'] },
  postgres: { imports: ['rooms', ...BASE], uses: ['libraries'] },
  console: { imports: ['actors', 'rooms', 'client', 'web', 'ports'], uses: ['libraries'] },
  demo: { imports: ['web', 'client', 'console', 'state'], uses: ['libraries'] },
};

/** The folders and files of a room server, from the top down. None imports from an earlier row. */
const ROOM_SERVER = [
  'index|room-server|create-services|suspension|peers/sharing',
  'operators',
  'api|server-code',
  'peers/relay',
  'connections|streams|handlers|bridges',
  'readers|erasure',
  'admission',
  'services',
  'presence|rechecks',
  'users',
  'peers/calls',
  'peers/shares',
  'peers/link',
  'log',
  'monitoring',
];

/**
 * Keeps apart the folders of a package that are loaded separately. `files` matches the path below packages/, and
 * `forbids` the text of an import. With `allowsTypes`, types may be imported all the same.
 */
export const FOLDERS = [
  ...ROOM_SERVER.slice(1).flatMap((row, at) => {
    const names = ROOM_SERVER.slice(0, at + 1).join('|');
    // Within `peers`, an import does not name that folder.
    const above = `(${names.replaceAll('peers/', '(peers/)?')})(/|\\.ts$)`;
    const reason = 'no import in a room server runs up';
    return [
      {
        files: new RegExp(`^rooms/src/server/(${row})/`),
        forbids: new RegExp(`^(\\.\\./)+${above}`),
        reason,
      },
      {
        files: new RegExp(`^rooms/src/server/(${row})\\.ts`),
        forbids: new RegExp(`^\\./${above}`),
        reason,
      },
    ];
  }),
  {
    files: /^coordinator\/src\/(shards|transactions)\//,
    forbids: /\.\.\/(groups|offsets|classic-groups)\//,
    reason: 'shards and transactions know no groups',
  },
  {
    files: /^coordinator\/src\/(shards|transactions|offsets|(\w+-)?groups)\//,
    forbids: /\.\.\/(all-kinds\/|index)/,
    reason: 'this would load all kinds of groups',
  },
  {
    files: /^coordinator\/src\/(shards|transactions|offsets|(classic-|share-)?groups)\//,
    forbids: /\.\.\/consumer-groups\//,
    reason: 'consumer groups are added to the coordinator when they are needed',
  },
  {
    files: /^coordinator\/src\/(shards|transactions|offsets|(classic-|consumer-)?groups)\//,
    forbids: /\.\.\/share-groups\//,
    reason: 'share groups are added to the coordinator when they are needed',
  },
  {
    files: /^coordinator\/src\/(shards|offsets|(\w+-)?groups)\//,
    forbids: /\.\.\/transactions\//,
    allowsTypes: true,
    reason: 'transactions are loaded when they are needed',
  },
  {
    files: /^broker\/src\/((?!parts\/|gateway\/)[\w-]+\/|(limits|services|service-interfaces)\.ts)/,
    forbids: /\/parts\/([^/]+\/|(all|catalog|handlers|services)\.ts)/,
    reason: 'the core imports no part',
  },
  {
    files: /^broker\/src\/((?!parts\/|gateway\/)[\w-]+\/|(limits|services|service-interfaces)\.ts)/,
    forbids: /^@odradek\/coordinator(\/|$)/,
    allowsTypes: true,
    reason: 'the parts bring the coordinators',
  },
  {
    files: /^broker\/src\/parts\//,
    forbids: /^@odradek\/coordinator$/,
    allowsTypes: true,
    reason: 'a part imports only its own entry of the coordinator, which is loaded with it',
  },
  {
    files: /^broker\/src\/parts\/(groups|transactions)\//,
    forbids: /(^@odradek\/coordinator|\.\.)\/(consumer|share)-groups/,
    allowsTypes: true,
    reason: 'these kinds of groups are parts of their own',
  },
  {
    files: /^broker\/src\/gateway\//,
    forbids: /\/parts\/[^/]+\/(?!index\.ts$)/,
    reason: 'a gateway imports only the index of a part',
  },
];
