// Creates docs/reference/zookeeper-tests.md from saved test results. The tests are those of two ZooKeeper client libraries, kazoo
// and Curator.
import { GENERATED, table } from './markdown.mjs';

/** Why tests of kazoo fail with Odradek, by the name of their class. */
const KAZOO_REASONS = {
  TestReconfig:
    'Odradek does not support the `reconfig` command. To change which servers vote in the quorum, use `odradek cluster` instead.',
  TestReadOnlyMode: 'Odradek has no read-only mode.',
  TestSASLDigestAuthentication: 'Odradek has no SASL for ZooKeeper clients.',
  TestLegacySASLDigestAuthentication: 'Odradek has no SASL for ZooKeeper clients.',
  TestSSLClient:
    'The test needs two ports, one with TLS and one without. A broker has only one port for ZooKeeper clients, which uses either TLS or plaintext.',
};

const percent = (passed, of) => `${passed} of ${of}, ${((100 * passed) / of).toFixed(1)} %`;
const failuresOf = ({ notPassed }) =>
  notPassed.filter((it) => (it.outcome ?? it.status) === 'failed');
const counts = ({ passed, failed, skipped }) => `${passed}; ${failed}; ${skipped}`;

export const zookeeperTests = (kazoo, curator) => {
  const { all, withServer } = kazoo.comparison;
  const kazooRow = (side) => (it) => {
    const [, group, name] = it.name.split('::');
    return [
      side,
      `kazoo: ${group}.${name}`,
      (side === 'Odradek' && KAZOO_REASONS[group]) || it.reason,
    ];
  };
  const curatorRow = (side) => (it) => [side, `Curator: ${it.test}`, it.explanation ?? it.reason];
  return `${GENERATED}

# The test suites of ZooKeeper's clients

Odradek speaks ZooKeeper's protocol, so it can [replace a ZooKeeper ensemble](../guides/zookeeper.md). To check this, the test
suites of two ZooKeeper client libraries run against it: kazoo (Python) and Curator (Java).

\`npm run generate\` creates this page from two files in scripts/generate/figures. These commands write the
files. They need Java, Maven and Python, and each takes about half an hour on two cores:

\`\`\`sh
node test/zookeeper/kazoo/main.mjs
node test/zookeeper/curator/run.mjs
\`\`\`

Both suites run completely and unchanged, once with Apache ZooKeeper ${kazoo.versions.zookeeper} and once with Odradek. Only the code that
starts the servers is replaced. kazoo's tests get three servers. As in Curator's own build, a failed test of Curator is
repeated up to two times.

The last column considers only the tests that pass with ZooKeeper. It shows how many of them also pass with Odradek.
Some of kazoo's tests never connect to a server, and check only kazoo itself. The second row repeats the comparison
without these tests, so it fills only the last column.

${table(
  [
    'suite',
    'ZooKeeper: passed; failed; skipped',
    'Odradek: passed; failed; skipped',
    'passed with both servers',
  ],
  [
    [
      `kazoo ${kazoo.versions.kazoo}`,
      counts(kazoo.zookeeper),
      counts(kazoo.odradek),
      percent(all.passed, all.of),
    ],
    ['kazoo, only tests that use a server', '', '', percent(withServer.passed, withServer.of)],
    [
      `Curator's recipes ${curator.versions.curator}`,
      counts(curator.zookeeper),
      counts(curator.odradek),
      percent(curator.passedWithBoth, curator.zookeeper.passed),
    ],
  ],
)}

## Tests that fail

${table(
  ['server', 'test', 'reason'],
  [
    ...failuresOf(kazoo.odradek).map(kazooRow('Odradek')),
    ...failuresOf(curator.odradek).map(curatorRow('Odradek')),
    ...failuresOf(kazoo.zookeeper).map(kazooRow('ZooKeeper')),
    ...failuresOf(curator.zookeeper).map(curatorRow('ZooKeeper')),
  ],
)}
`;
};
