/** A *label* ties an app's log to the store of its files. It is a row in the state topic, and an empty object in the store. */
import type { BlobStore } from '@odradek/ports';

export interface StoreLabel {
  readonly id: string;
  /** A folder, an address of S3, or a description. It has no secret. */
  readonly location: string;
}

export const LABELS_PREFIX = '_store/';

export const labelKeyOf = (appName: string, id: string): string =>
  `${LABELS_PREFIX}${appName}/${id}`;

export async function hasObject(blobs: BlobStore, key: string): Promise<boolean> {
  const body = await blobs.get(key);
  for await (const _ of body ?? []) break;
  return body !== undefined;
}
