import { blobStoreContract } from '@odradek/storage/blobs/contract';
import { createS3BlobStore, parseS3Address } from '@odradek/storage/blobs/s3';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { CREDENTIALS, startSeaweedFs, type SeaweedFs } from './seaweedfs.ts';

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
