import { blobStoreContract } from '@odradek/storage/blobs/contract';
import { createS3BlobStore, parseS3Address } from '@odradek/storage/blobs/s3';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { CREDENTIALS, startSeaweedFs, type SeaweedFs } from './seaweedfs.ts';
import { SOON, bareBroker, brokerWith, gatewayWith, keysOf, newPlace, odradek } from './servers.ts';
import { ROOM, newPhoto } from './visitor.ts';

/** SeaweedFS starts before the first test of the calling file. Call this last, so that the other tests fill its slow first 15 s. */
export function testS3(): void {
  let s3: SeaweedFs;
  beforeAll(async () => void (s3 = await startSeaweedFs()));
  afterAll(() => s3?.[Symbol.asyncDispose]());

  const storeAt = (path: string, credentials = CREDENTIALS) =>
    createS3BlobStore({ address: parseS3Address(s3.addressOf(path)), credentials, keysPerPage: 4 });

  for (const [at, { name, run }] of blobStoreContract.entries())
    it(`a bucket ${name}`, () => run(storeAt(`files/contract${at}`)));

  it('a wrong secret and a missing bucket are no missing object', async () => {
    const stranger = storeAt('files', { ...CREDENTIALS, secretAccessKey: 'wrong' });
    await expect(stranger.get('a')).rejects.toThrow('403 SignatureDoesNotMatch: check the secret');
    await expect(storeAt('missing').get('a')).rejects.toThrow('NoSuchBucket: create the bucket');
  });

  const configAt = (path: string) => ({
    'odradek.files.store': s3.addressOf(path),
    'odradek.files.s3.access.key.id': CREDENTIALS.accessKeyId,
    'odradek.files.s3.secret.access.key': CREDENTIALS.secretAccessKey,
  });

  it('an upload goes on at another server, and an erasure empties the bucket', async () => {
    const brokers = await bareBroker();
    const start = () => gatewayWith(brokers, configAt('files/two'));
    const [first, second] = await Promise.all([start(), start()]);
    const photo = newPhoto(9e6);
    await first.refer(photo);
    expect(await first.upload(photo, 0, 5e6)).toBe(204);
    await first.stop();
    expect(await second.upload(photo, 5e6)).toBe(204);
    expect(await second.download(photo)).toBe('same');
    expect(first.log() + second.log()).toBe('');
    await second.room(ROOM).delete();
    const keys = await keysOf(storeAt('files/two').list('app-app/'));
    expect(keys).toEqual([expect.stringMatching(/\/gone$/)]);
  });

  it('a server without its bucket says so, serves rooms, and shows no credentials', async () => {
    const broker = await brokerWith({ config: configAt('missing') });
    await expect.poll(broker.log, SOON).toMatch(/NO FILES.*NoSuchBucket/);
    await expect(broker.add()).rejects.toThrow('has got 503');
    const { out } = await odradek([
      'config',
      'print',
      '--broker',
      '1',
      '--all',
      '-b',
      broker.brokers,
    ]);
    expect(out).toContain('odradek.files.s3.secret.access.key');
    expect(out + broker.log()).not.toContain('of-the-test');
  });

  it('files go from the folder to S3', async () => {
    const at = await newPlace();
    const dataDir = at('data');
    const before = await brokerWith({ dataDir });
    const photo = await before.add();
    await before.stop();

    const after = await brokerWith({ dataDir, config: configAt('files/moved') });
    await expect
      .poll(after.log, SOON)
      .toMatch(/still has files.*not the store that the app has used/s);
    expect(await after.download(photo)).toBe(503);
    const environment = {
      AWS_ACCESS_KEY_ID: CREDENTIALS.accessKeyId,
      AWS_SECRET_ACCESS_KEY: CREDENTIALS.secretAccessKey,
    };
    const said = async (...args: string[]) => (await odradek(args, { environment })).said;
    const store = s3.addressOf('files/moved');
    expect(await said('files', 'copy', dataDir, store)).toMatch(/^exit 1.*is no store/);
    expect(await said('files', 'copy', at('data/~files'), store)).toMatch(
      /^exit 0: copied 3 objects/,
    );
    expect(await said('files', 'copy', at('data/~files'), store)).toMatch(
      /^exit 0: copied 0 objects/,
    );
    await expect.poll(() => after.download(photo), { ...SOON, interval: 300 }).toBe('same');

    const exportAll = ['room', 'export', '--all', '--files', at('export'), '-b', after.brokers];
    expect(await said(...exportAll)).toMatch(/^exit 2.*pass --store 's3:/);
    expect(await said(...exportAll, '--store', store)).toContain('exported 1 of 1 file');
    const lack = /^exit 0.*the backup lacks the files of rooms, which are in s3:/s;
    expect(await said('backup', at('backup'), '-d', dataDir)).toMatch(lack);
    expect(await said('restore', at('backup'), '-d', at('restored'))).toMatch(lack);
    await after.stop();

    const forgetful = await brokerWith({ dataDir });
    await expect.poll(forgetful.log, SOON).toMatch(/NO FILES.*which was at s3:/);
  });
}
