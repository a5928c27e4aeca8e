/** Tests a broker whose number of partitions exceeds the limit on open files (`ulimit -n`). */
import { ErrorCode } from '@odradek/protocol';
import { expect, it } from 'vitest';
import { batchOf, valuesIn } from '../support/batches.ts';
import { BrokerProcess } from '../support/broker-process.ts';
import { createTopic, fetchOnce, produce } from '../support/steps.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { WireClient } from '../support/wire-client.ts';
import { needsUnix } from '../support/systems.ts';

const LIMIT = 300;
const PARTITIONS = 1_000;

it('a broker writes to all partitions at once although it may not open so many files', async () => {
  needsUnix('ulimit');
  await using folder = await temporaryFolder({ isInMemory: true });
  await using broker = await BrokerProcess.start({
    dataDirectory: folder.path,
    within: ['bash', '-c', `ulimit -n ${LIMIT}; exec "$@"`, 'limited'],
  });
  const client = await WireClient.connect(broker.kafka);
  await createTopic(client, 'wide', PARTITIONS);
  const all = Array.from({ length: PARTITIONS }, (_, partition) => partition);
  for (const round of ['one', 'two']) {
    const answers = await Promise.all(
      all.map((partition) => produce(client, 'wide', partition, batchOf(round))),
    );
    expect(answers.filter(({ errorCode }) => errorCode !== ErrorCode.NONE)).toEqual([]);
  }
  for (const partition of [0, PARTITIONS - 1])
    expect(valuesIn((await fetchOnce(client, 'wide', partition, 0)).records)).toEqual([
      'one',
      'two',
    ]);
  client.close();
  expect(broker.stderr).not.toMatch(/EMFILE|"level":"error"/);
  expect(await broker.kill('SIGTERM')).toEqual({ code: 0, signal: null });
});
