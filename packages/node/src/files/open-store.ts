/** Opens the `BlobStore` at a location: a folder, or an address of S3. */
import { resolve } from 'node:path';
import type { BrokerConfig } from '@odradek/broker';
import type { BlobStore } from '@odradek/ports';
import { openFolderBlobStore } from '@odradek/storage/blobs/folder';

export type Environment = Readonly<Record<string, string | undefined>>;

export interface OpenStore {
  readonly blobs: BlobStore;
  /** It does not depend on the current folder or the environment. */
  readonly location: string;
}

/** A drive of Windows has one letter. */
export const isFolder = (location: string): boolean => !/^[a-z][\da-z]+:/i.test(location);

/** Throws RangeError for an invalid address, and without credentials. */
export async function openStore(
  location: string,
  config: Partial<BrokerConfig>,
  environment: Environment,
): Promise<OpenStore> {
  if (isFolder(location)) {
    const directory = resolve(location);
    const reserveBytes = config['odradek.files.reserve.bytes'] ?? undefined;
    return { blobs: await openFolderBlobStore({ directory, reserveBytes }), location: directory };
  }
  const { createS3BlobStore, parseS3Address } = await import('@odradek/storage/blobs/s3');
  const address = parseS3Address(location, {
    endpoint: environment['AWS_ENDPOINT_URL_S3'] || environment['AWS_ENDPOINT_URL'] || undefined,
    region: environment['AWS_REGION'] || environment['AWS_DEFAULT_REGION'] || undefined,
  });
  const configured = [
    config['odradek.files.s3.access.key.id'],
    config['odradek.files.s3.secret.access.key'],
  ];
  const usual = ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY', 'AWS_SESSION_TOKEN'];
  const [accessKeyId, secretAccessKey, sessionToken] = configured.some(Boolean)
    ? configured
    : usual.map((name) => environment[name]);
  if (!accessKeyId || !secretAccessKey)
    throw new RangeError(
      'S3 needs credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or odradek.files.s3.access.key.id and odradek.files.s3.secret.access.key',
    );
  const credentials = { accessKeyId, secretAccessKey, sessionToken: sessionToken || undefined };
  return { blobs: createS3BlobStore({ address, credentials }), location: address.text };
}
