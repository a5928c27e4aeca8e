/**
 * Notices that two logs use one store of files, as when staging or an empty cluster has the bucket of production. To each log the
 * files of the other look unused. So each leaves a *claim* in the store: an empty object with the app's identity in its key.
 */
import type { BlobStore } from '@odradek/ports';
import { identityOf } from '../../log/lineage.ts';
import type { Services } from '../../services.ts';
import type { StoreClaim } from '../api.ts';

const SHARED =
  'another copy of this app has used the same store of files, so no unused file is removed, and only the first copy erases files: give each copy a store of its own, and then delete the claims of the others';

export async function claimStore(services: Services, blobs: BlobStore): Promise<StoreClaim> {
  const { app, logs, clock, warnings } = services;
  const prefix = `_claims/app-${app.name}/`;
  const own = prefix + identityOf(logs.lineage, app.environment, clock.wallTimeMs()).id;
  const keys: string[] = [];
  for await (const { key } of blobs.list(prefix)) keys.push(key);
  const others = keys.filter((key) => !key.startsWith(own));
  const rank = others.length === 0 || keys.includes(`${own}-first`) ? 'first' : 'later';
  if (!keys.includes(`${own}-${rank}`)) await blobs.put(`${own}-${rank}`, []);
  if (others.length === 0) return 'only';
  warnings.warn(SHARED, { claims: others.slice(0, 10).join(' ') });
  return rank;
}
