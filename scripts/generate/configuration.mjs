import { GENERATED, code, table } from './markdown.mjs';

/** Creates docs/reference/configuration.md from the tables in packages/broker/src/config. */
export function configuration(config) {
  const { brokerKeys, topicKeys, groupConfigKeys, unsupportedKeys, formatValue } = config;
  const brokerRows = Object.entries(brokerKeys).sort(byName);
  const working = brokerRows.filter(([, key]) => key.noEffect === undefined);
  const idle = brokerRows.filter(([, key]) => key.noEffect !== undefined);
  return `${GENERATED}

# Configuration

Keys, types, defaults and ranges are those of Apache Kafka 4.2. If Odradek differs, the description says so. These keys
exist only in Odradek:

- all keys with the prefix \`odradek.\`
- the \`amqp.*\` keys, which configure the broker's support for AMQP clients
- the \`zookeeper.*\` keys in the table "Broker". A broker can run an embedded server for ZooKeeper clients, and these
  keys configure that server. They are not the keys with which Kafka 3 connected to ZooKeeper.

If the configuration contains an unknown key, or a key from the section "Not supported", the broker refuses to start,
and the error names the key. Some keys are [accepted when switched off](#accepted-when-switched-off).
Another exception is an environment variable that begins with \`KAFKA_\` but not with
\`KAFKA_CFG_\`, because it may be meant for another program. In such a variable, an unknown key is ignored, and an
unsupported key causes only a warning.

\`startBroker\` and \`startGateway\` take these keys in their option \`config\`, and read none from the environment. The command
\`odradek\` has three sources, of which later ones override earlier ones:

1. a \`.properties\` file: \`--config FILE\`
2. the environment: \`ODRADEK_LOG_RETENTION_MS\` sets \`log.retention.ms\`. The variable for \`odradek.foo\` is
   \`ODRADEK_FOO\`, not \`ODRADEK_ODRADEK_FOO\`. The names in Kafka's container images also work:
   \`KAFKA_LOG_RETENTION_MS\` and \`KAFKA_CFG_LOG_RETENTION_MS\`.
3. the command line: \`--set log.retention.ms=1000\`, and options such as \`--port\`

The column "changes" shows whether IncrementalAlterConfigs can change the key while the broker runs:

- read-only: the key cannot be changed.
- per-broker: the key can be changed for one broker at a time.
- cluster-wide: the key can be changed for one broker, or for all brokers at once.

## Broker

${table(
  ['key', 'type', 'default', 'allowed', 'changes', 'what it does'],
  working.map(([name, key]) => [
    code(name),
    key.type,
    defaultOf(key),
    key.valid?.text ?? '',
    key.updateMode,
    key.doc,
  ]),
)}

## Topic

If a topic does not set a key, the value of the broker's key applies.

${table(
  ['key', 'type', "broker's key", 'default', 'allowed', 'what it does'],
  Object.entries(topicKeys)
    .sort(byName)
    .map(([name, { key, synonym }]) => [
      code(name),
      key.type,
      synonym === undefined ? '' : code(synonym),
      defaultOf(key),
      key.valid?.text ?? '',
      key.noEffect === undefined ? key.doc : `${key.doc} No effect: ${key.noEffect}.`,
    ]),
)}

## Group

You set these keys for an individual group with IncrementalAlterConfigs, and you can do so before the group has members.
If a key is not set for a group, the value of the broker's key applies. Where the column "allowed" names two broker
keys, the first sets the minimum value and the second sets the maximum.

${table(
  ['key', 'type', "broker's key", 'default', 'allowed', 'what it does'],
  Object.entries(groupConfigKeys)
    .sort(byName)
    .map(([name, { key, synonym, bounds }]) => [
      code(name),
      key.type,
      synonym === undefined ? '' : code(synonym),
      defaultOf(key),
      bounds === undefined ? (key.valid?.text ?? '') : bounds.map(code).join(' to '),
      key.doc.replace(/ A group can have its own value \(.*\)\./, ''),
    ]),
)}

## Accepted without effect

Kafka's sample configuration files set these keys. They have no effect in Odradek. The broker logs a warning for them
when it starts.

${table(
  ['key', 'why'],
  idle.map(([name, key]) => [code(name), key.noEffect]),
)}

## Not supported

The broker rejects these keys of Apache Kafka with an error that names them. An entry such as \`ssl.*\` covers only
those keys with that prefix that the tables above do not list.

${table(
  ['key', 'unsupported feature'],
  unsupportedKeys().map(({ name, what }) => [code(name), what]),
)}

${switchedOff(config)}`;

  function defaultOf(key) {
    if (key.fallbacks.length > 0)
      return `from ${key.fallbacks.map((fallback) => code(fallback.key)).join(' or ')}`;
    const text = formatValue(key.type, key.default);
    return text === null ? 'none' : text === '' ? 'empty' : code(text);
  }
}

const byName = ([a], [b]) => (a < b ? -1 : 1);

const switchedOff = ({
  OFF_FOR_TOPICS,
  OFF_FOR_GROUPS,
  OFF_FOR_BROKERS,
}) => `### Accepted when switched off

Tools such as MirrorMaker 2 copy keys of features that are switched off. So these entries are accepted, and any other
value is an error. They change nothing, and DescribeConfigs does not list them.

${table(
  ['of a', 'entries'],
  Object.entries({ topic: OFF_FOR_TOPICS, group: OFF_FOR_GROUPS, broker: OFF_FOR_BROKERS }).map(
    ([kind, entries]) => [kind, entries.map(code).join(', ')],
  ),
)}
`;
