// Creates docs/reference/api-coverage.md, which compares the APIs and versions that a broker serves with those of Apache Kafka
// 4.2.
import { kafkaApis } from './kafka-apis.mjs';
import { GENERATED, table } from './markdown.mjs';

const OWN_KEYS_MIN = 20_000;

/** What a function needs from the cluster behind a gateway, and the first version of Apache Kafka that has it. */
const NEEDS = [
  [
    "Odradek's client, outbox, mirrors, transactions",
    'Fetch 13, Metadata 12, FindCoordinator 4',
    '3.1',
  ],
  ['consumer groups whose partitions the broker assigns', 'ConsumerGroupHeartbeat 0', '4.0'],
  ['queues', 'ShareGroupHeartbeat 1, ShareFetch 1, ShareAcknowledge 1', '4.2'],
];

export function apiCoverage(handlers, gatewayApis) {
  const throughGateway = new Set(gatewayApis.map(({ name }) => name));
  const byKey = new Map(handlers.map((handler) => [handler.key, handler]));
  const served = [...handlers].sort((a, b) => a.key - b.key);
  const range = (min, max) => (min === max ? `${min}` : `${min}–${max}`);
  const kafka = new Map(kafkaApis.map(([key, , min, max]) => [key, range(min, max)]));
  const missing = kafkaApis.filter(([key]) => !byKey.has(key));
  const isOwn = ({ key }) => key >= OWN_KEYS_MIN;
  return `${GENERATED}

# API coverage

The broker serves the Kafka APIs in the table below, and lists them in its response to ApiVersions. The column
*versions* shows the versions that Odradek serves, and the next column shows those of Apache Kafka 4.2.

If a client uses an API from this table in a version that Odradek does not serve, the broker closes the connection, as
Kafka does. If a client uses a Kafka API that Odradek does not serve at all, the broker answers with
UNSUPPORTED_VERSION.

${table(
  ['key', 'API', 'versions', 'Kafka 4.2', 'gateway', 'notes'],
  served
    .filter((it) => !isOwn(it))
    .map(({ key, name, versions: [min, max], advertisedMin, notes }) => [
      key,
      name,
      range(min, max),
      kafka.get(key) ?? 'not for clients',
      throughGateway.has(name) ? 'yes' : '',
      [
        advertisedMin === undefined || advertisedMin === min
          ? ''
          : `ApiVersions advertises versions from ${advertisedMin}, but the broker refuses those below ${min}.`,
        notes ?? '',
      ]
        .filter((part) => part !== '')
        .join(' '),
    ]),
)}

## Through a gateway

A [gateway](../operating/gateway.md) is a proxy that accepts WebSocket connections from web pages and passes their requests to a
Kafka cluster. In the table above, the column *gateway* shows the APIs that clients can use this way. The gateway offers
a version of an API only if both the gateway and every broker of that cluster support it.

So the features that a client can use depend on the cluster. For each feature, the next table shows the APIs that the
cluster must serve, and the first release of Apache Kafka that has them. Two of the features are specific to Odradek:

- An [outbox](../guides/outbox.md) stores records locally until the server can be reached.
- [Mirrors](../guides/mirrors.md) are copies of the server's topics in a browser.

${table(['for', 'APIs with at least these versions', 'Apache Kafka'], NEEDS)}

## Additional APIs of Odradek

Odradek adds APIs for four features that Kafka does not have:

- The [coordination tree](../guides/coordination.md) is a tree of nodes like ZooKeeper's.
- DescribeActors lets a client inspect a running broker.
- InspectRooms lets the [console](../internals/console.md) read and edit the data of an app.
- [Links](../operating/links.md) copy topics between clusters.

These APIs use Kafka's framing, and their keys are far above Kafka's. A client that does not know these keys
ignores them when it sees them in the response to ApiVersions.

${table(
  ['key', 'API', 'versions', 'notes'],
  served
    .filter(isOwn)
    .map(({ key, name, versions: [min, max], notes }) => [key, name, range(min, max), notes]),
)}

## Not served

${table(
  ['key', 'API', 'Kafka 4.2'],
  missing.map(([key, name, min, max]) => [key, name, range(min, max)]),
)}
`;
}
