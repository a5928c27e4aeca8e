import { expect, it, onTestFinished } from 'vitest';
import { appWith } from '../files/stores/app.ts';
import { brokerWith, newPlace } from '../files/stores/servers.ts';
import { operatorAt } from '../rooms/data-browser/app.ts';
import { storedData, unpack, type StoredFiles } from './stored-data.ts';

it("knows an operator's edit that 6b90e6f4 has stored", async () => {
  const dataDir = (await newPlace())('data');
  await unpack(await storedData<StoredFiles>('operator-edits-6b90e6f4'), dataDir);
  const data = operatorAt(
    (await brokerWith({ dataDir, app: appWith({ name: 'browsed' }) })).brokers,
  );
  onTestFinished(() => data.cluster.close());
  expect(await data.record({ room: 'album/1', table: 'photos', id: { key: 'a' } })).toMatchObject({
    author: 'ann',
    isOfOperator: true,
    value: { title: 'edited' },
  });
});
