/**
 * Every way into a server: how it learns who the client is, and which right the client needs. A host opens only what
 * plan.ts derives from this table.
 */
import { Operation } from '../security/acl.ts';

export type ServerKind = 'broker' | 'gateway' | 'amqpGateway' | 'durableObject';

export interface EntranceRule {
  /** The name in messages and in the manual. */
  readonly title: string;
  /**
   * - `port`: a TCP port.
   * - `webSocket`: a path of a WebSocket listener.
   * - `http`: paths of a WebSocket listener that answer GET.
   * - `handler`: all paths below one of a WebSocket listener, with any method. The handler of the rooms serves them.
   */
  readonly transport: 'port' | 'webSocket' | 'http' | 'handler';
  readonly paths: readonly string[];
  readonly servers: readonly ServerKind[];
  /**
   * - `login`: as the listener demands: a SASL login, a certificate, or else ANONYMOUS. HTTP has the login in the header
   *   `Authorization`.
   * - `certificate`: the client's certificate, or else ANONYMOUS. A listener with SASL cannot have this entrance.
   * - `broker`: the certificate of a broker, or the token of a page. Without TLS, everybody is taken for a broker.
   * - `namedByBroker`: the user that a broker names. The broker has a certificate, or confirms it at its own address.
   * - `app`: the user that the app's `authenticate` returns, whatever login the listener demands.
   * - `key`: a program that has one of the app's `backendKeys`. It may write every room, and read none.
   * - `secret`: another server of the app, which proves `odradek.rooms.peers.secret`. It may read and write every room.
   * - `unknown`: nobody is asked.
   */
  readonly identity:
    | 'login'
    | 'certificate'
    | 'broker'
    | 'namedByBroker'
    | 'app'
    | 'key'
    | 'secret'
    | 'unknown';
  /**
   * - `ofEachRequest`: the rights of the access table (security/access/table.ts).
   * - `ofTheApp`: what the app's rules allow.
   * - An operation: this right on the cluster.
   * - `none`: the entrance shows nothing of the cluster's data.
   */
  readonly right: 'ofEachRequest' | 'ofTheApp' | Operation | 'none';
}

const WITH_HTTP: readonly ServerKind[] = ['broker', 'gateway'];
const WITH_APP: readonly ServerKind[] = [...WITH_HTTP, 'durableObject'];

export const ENTRANCES = {
  kafka: {
    title: 'Kafka',
    transport: 'port',
    paths: [],
    servers: ['broker', 'gateway'],
    identity: 'login',
    right: 'ofEachRequest',
  },
  kafkaOverWebSocket: {
    title: '/kafka',
    transport: 'webSocket',
    paths: ['/kafka'],
    servers: ['broker', 'gateway', 'durableObject'],
    identity: 'login',
    right: 'ofEachRequest',
  },
  // `attach` opens the same entrance in the app's own HTTP server.
  rooms: {
    title: '/bus',
    transport: 'webSocket',
    paths: ['/bus'],
    servers: WITH_APP,
    identity: 'app',
    right: 'ofTheApp',
  },
  // `attach` and `fetch` open these three as well.
  streams: {
    title: '/bus/streams',
    transport: 'handler',
    paths: ['/bus/streams/'],
    servers: WITH_APP,
    identity: 'app',
    right: 'ofTheApp',
  },
  roomsOverHttp: {
    title: '/bus/pages',
    transport: 'handler',
    paths: ['/bus/pages/'],
    servers: WITH_APP,
    identity: 'app',
    right: 'ofTheApp',
  },
  backend: {
    title: '/bus/backend',
    transport: 'handler',
    paths: ['/bus/backend/'],
    servers: WITH_APP,
    identity: 'key',
    right: 'ofTheApp',
  },
  roomPeers: {
    title: "the app's servers",
    transport: 'port',
    paths: [],
    servers: ['broker', 'gateway'],
    identity: 'secret',
    right: 'ofTheApp',
  },
  amqp: {
    title: 'AMQP',
    transport: 'port',
    paths: [],
    servers: ['broker', 'amqpGateway'],
    identity: 'login',
    right: 'ofEachRequest',
  },
  amqpOverWebSocket: {
    title: '/amqp',
    transport: 'webSocket',
    paths: ['/amqp'],
    servers: ['broker'],
    identity: 'login',
    right: 'ofEachRequest',
  },
  zookeeper: {
    title: 'ZooKeeper',
    transport: 'port',
    paths: [],
    servers: ['broker'],
    identity: 'certificate',
    right: 'ofEachRequest',
  },
  peer: {
    title: '/peer',
    transport: 'webSocket',
    paths: ['/peer'],
    servers: ['broker'],
    identity: 'broker',
    right: Operation.CLUSTER_ACTION,
  },
  peerClient: {
    title: '/peer/client',
    transport: 'webSocket',
    paths: ['/peer/client'],
    servers: ['broker'],
    identity: 'namedByBroker',
    right: 'ofEachRequest',
  },
  peerTicket: {
    title: '/peer/ticket',
    transport: 'http',
    paths: ['/peer/ticket'],
    servers: ['broker'],
    identity: 'unknown',
    right: 'none',
  },
  metrics: {
    title: '/metrics',
    transport: 'http',
    paths: ['/metrics'],
    servers: WITH_HTTP,
    identity: 'login',
    // Kafka shows the names of all topics and groups to a client with this right, too.
    right: Operation.DESCRIBE,
  },
  // For the console, if a schema registry is configured.
  schemas: {
    title: '/schemas',
    transport: 'http',
    paths: ['/schemas'],
    servers: WITH_HTTP,
    identity: 'login',
    // A schema belongs to no single topic.
    right: Operation.DESCRIBE,
  },
  health: {
    title: '/healthz',
    transport: 'http',
    paths: ['/healthz', '/readyz'],
    servers: WITH_HTTP,
    identity: 'unknown',
    right: 'none',
  },
  // Only its files. The console gets all data through /kafka.
  console: {
    title: 'the console',
    transport: 'http',
    paths: ['/', '/console/'],
    servers: WITH_HTTP,
    identity: 'unknown',
    right: 'none',
  },
} as const satisfies Readonly<Record<string, EntranceRule>>;

export type EntranceName = keyof typeof ENTRANCES;

/** The entrances with this transport. */
export type EntranceOver<Transport extends EntranceRule['transport']> = {
  [Name in EntranceName]: (typeof ENTRANCES)[Name]['transport'] extends Transport ? Name : never;
}[EntranceName];
