/** Puts together what a server needs for an app with files. */
import type { BlobStore } from '@odradek/ports';
import type { ControlChannel } from '../log/control-channel.ts';
import type { Services } from '../services.ts';
import type { Files } from './api.ts';
import { ClaimKeeper } from './collector/claim-keeper.ts';
import { Collector } from './collector/collector.ts';
import { StoreClaims } from './collector/store-claim.ts';
import { createFileContents } from './contents/index.ts';
import { RoomErasureNotices } from './erasure-notices.ts';
import type { BlobsPlace } from './labelled-store.ts';
import { createFileReferences } from './references/references.ts';

interface FileOptions {
  readonly blobs?: BlobStore | undefined;
  readonly blobsPlace?: BlobsPlace | undefined;
  readonly isAlone?: boolean | undefined;
}

export function createFiles(
  services: Services,
  options: FileOptions,
  channel: ControlChannel,
): Files {
  const blobs = options.blobs!;
  const { crc32c, subtleCrypto } = services.cluster.host;
  const contents = createFileContents({ blobs, appName: services.app.name, crc32c, subtleCrypto });
  const isShared = options.blobsPlace?.isShared ?? false;
  const claim = new ClaimKeeper(services, new StoreClaims(services, blobs, isShared), isShared);
  contents.onArrival(() => claim.noteNewFile());
  return {
    contents: {
      ...contents,
      async write(room, file, body) {
        const written = await contents.write(room, file, body);
        claim.noteNewFile();
        return written;
      },
    },
    claim,
    notices: new RoomErasureNotices(services, options.isAlone ? undefined : channel),
    references: createFileReferences(services),
    collector: new Collector(services, contents, claim),
  };
}
