/** Puts together what a server needs for an app with files. */
import type { BlobStore } from '@odradek/ports';
import type { Services } from '../services.ts';
import type { Files } from './api.ts';
import { Collector } from './collector/collector.ts';
import { claimStore } from './collector/store-claim.ts';
import { createFileContents } from './contents/index.ts';
import { createFileReferences } from './references/references.ts';

export function createFiles(services: Services, blobs: BlobStore): Files {
  const { subtleCrypto } = services.cluster.host;
  const contents = createFileContents({ blobs, appName: services.app.name, subtleCrypto });
  const claim: Files['claim'] = () => claimStore(services, blobs);
  return {
    contents,
    claim,
    references: createFileReferences(services),
    collector: new Collector(services, { contents, claim }),
  };
}
