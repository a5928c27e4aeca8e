/** Refuses the unsent files of a storage that has passed to what may be another app, as the session refuses its pending writes. */
import { readTakeovers } from '../storage/takeovers.ts';
import type { FilesContext } from './context.ts';
import { isUnsent, type Entry } from './format.ts';

export const OTHER_APP = {
  errorName: 'OtherApp',
  reason: 'it may have been attached for another app: call `retry` of its upload, or `discardFile`',
} as const;

export const isOfOtherApp = (entry: Entry | undefined): boolean =>
  entry?.failure?.errorName === OTHER_APP.errorName;

/** To be called before any request that names unsent files. */
export async function refuseEarlierFiles({ catalog, outbox }: FilesContext): Promise<void> {
  const { count: takeovers, written } = await outbox.transact('read', readTakeovers);
  if (takeovers === 0) return;
  await catalog.loaded();
  const earlier = catalog.list((it) => isUnsent(it) && (it.takeovers ?? 0) < takeovers);
  for (const entry of earlier) {
    // The app decides about such a draft when it resends or discards the write.
    const followsWrite = entry.state === 'draft' && written.includes(entry.ref.id);
    if (!followsWrite) await catalog.send(entry, 'app.changed', OTHER_APP);
    const isDecided = (it: Entry): boolean => followsWrite || isOfOtherApp(it);
    await catalog.change(entry.path, 'strict', (it) =>
      it && isDecided(it) ? { ...it, takeovers } : it,
    );
  }
}
