/** Chooses where a broker or a gateway keeps the bytes of files. This module is loaded only for an app with files. */
import { lstat, stat } from 'node:fs/promises';
import { dirname, resolve, sep } from 'node:path';
import type { BrokerConfig } from '@odradek/broker';
import type { BlobStore, Logger } from '@odradek/ports';
import { messageOf } from '@odradek/ports/errors';
import { prefixOfApp } from '@odradek/rooms/file-contents';
import type { RoomServerOptions } from '@odradek/rooms/server';
import { FILES_FOLDER, objectsIn } from '@odradek/storage/blobs/folder';
import { isolated } from '@odradek/storage/blobs/isolated';
import { checkBlobStore } from '@odradek/storage/blobs/keys';
import { createMemoryBlobStore } from '@odradek/storage/blobs/memory';
import { BrokerConfigError } from '../running-broker.ts';
import { isFolder, openStore, type OpenStore } from './open-store.ts';

export interface ServerStoreOptions {
  readonly appName: string;
  /** The app's own store. */
  readonly blobs: BlobStore | undefined;
  readonly config: BrokerConfig;
  readonly dataDir: string | undefined;
  /** Whether this is a broker, and the only one. */
  readonly isStandalone: boolean;
  readonly logger: Logger;
}

const STORE = 'odradek.files.store';
const ADOPT = 'odradek.files.store.adopt';

/** @throws BrokerConfigError when a store is needed and none is given, or when it is invalid */
export async function openServerStore(
  options: ServerStoreOptions,
): Promise<Pick<RoomServerOptions, 'blobs' | 'blobsPlace'>> {
  const { appName, config, dataDir, logger } = options;
  const store = await chosenStore(options).catch((cause: unknown) => {
    const message = `the store of files: ${messageOf(cause)} (docs/operating/files.md)`;
    throw new BrokerConfigError(message, { cause });
  });
  if (store === undefined) return { blobs: createMemoryBlobStore(Date.now) };
  const { blobs, location } = store;
  const isInDataFolder = dataDir !== undefined && location === resolve(dataDir, FILES_FOLDER);
  if (dataDir !== undefined) {
    const folder = resolve(dataDir, FILES_FOLDER);
    if (!isInDataFolder && (await hasFiles(folder, appName)))
      logger.warn(
        `${folder} still has files, which this server neither serves nor erases. Copy them with \`odradek files copy\` to ${location}, and then delete that folder`,
      );
  }
  const isAdopted = config[ADOPT];
  if (isAdopted)
    logger.warn(`${ADOPT} lets this server take any store: remove it after this start`);
  const isShared = !isInDataFolder || (await liesElsewhere(location));
  return { blobs, blobsPlace: { location, isAdopted, isShared } };
}

/** A link or a mounted disk may lead each copy of the data folder to the same files. */
async function liesElsewhere(folder: string): Promise<boolean> {
  const found = await lstat(folder).catch((error: NodeJS.ErrnoException) =>
    error.code === 'ENOENT' ? undefined : Promise.reject(error),
  );
  if (found === undefined) return false;
  return found.isSymbolicLink() || found.dev !== (await stat(dirname(folder))).dev;
}

/** Undefined for a broker that keeps everything in memory. */
async function chosenStore(options: ServerStoreOptions): Promise<OpenStore | undefined> {
  const { blobs, config, dataDir, isStandalone } = options;
  const given = config[STORE];
  if (blobs !== undefined) {
    if (given) throw new RangeError(`pass either \`blobs\` or ${STORE}`);
    checkBlobStore(blobs);
    return { blobs: isolated(blobs), location: "the app's own BlobStore" };
  }
  if (!given && !isStandalone)
    throw new RangeError(
      `gateways and the brokers of a cluster need one that all of them share: set ${STORE} to s3://BUCKET or to a shared folder`,
    );
  if (given && dataDir !== undefined && isFolder(given) && isAmongLogs(resolve(given), dataDir))
    throw new RangeError(
      `${STORE} and the data folder lie within each other: choose another folder`,
    );
  const location = given || (dataDir && resolve(dataDir, FILES_FOLDER));
  return location ? openStore(location, config, process.env) : undefined;
}

function isAmongLogs(folder: string, dataDir: string): boolean {
  if (folder === resolve(dataDir, FILES_FOLDER)) return false;
  const data = resolve(dataDir) + sep;
  return (folder + sep).startsWith(data) || data.startsWith(folder + sep);
}

async function hasFiles(folder: string, appName: string): Promise<boolean> {
  for await (const _ of objectsIn(folder, prefixOfApp(appName))) return true;
  return false;
}
