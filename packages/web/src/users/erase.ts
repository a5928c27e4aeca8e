/**
 * Erases the data of users who have signed out. The register lists a store before its data is touched, and marks it as
 * erased afterwards. So any bus of the origin can finish a sign-out that was interrupted.
 */
import { backoffMs } from '@odradek/ports';
import { eraseDatabase, eraseIndexedDbVolume } from '@odradek/storage/erase-indexeddb';
import { eraseOpfsVolume } from '@odradek/storage/erase-opfs';
import { whenAborted } from '../tabs/tab-channel.ts';
import { pause, within } from '../timing.ts';
import { fileDatabaseOf, notePrefixesOf, roomDatabaseOf, storageOfPage } from './page-storage.ts';
import { allRegisters, decideOn } from './register-database.ts';
import { markErased } from './register.ts';

/** How long the other tabs get to close the bus, and the browser to release the files of their workers. */
const WAIT_MS = 2_000;
const RETRY_MS = 50;
const PAUSES = { firstMs: 5_000, maxMs: Infinity };
const PAUSES_MAX = 8;

/** Erases a store that the register lists as signed out. Resolves with false if some of its data is left. */
export async function eraseStore(name: string, storageName: string): Promise<boolean> {
  const isUnused = await eventually(async () => !(await isInUse(storageName)));
  eraseLastWrites(storageName);
  const [isFolderGone, ...databases] = await Promise.all([
    eventually(() => eraseOpfsVolume(storageName)),
    eraseIndexedDbVolume(`odradek/${storageName}`),
    // Format 1 of the broker's database.
    eraseIndexedDbVolume(storageName),
    // The snapshots of collections and views.
    eraseDatabase(`odradek.state/${storageName}`),
    eraseDatabase(roomDatabaseOf(storageName)),
    eraseDatabase(fileDatabaseOf(storageName)),
  ]);
  // A tab that still has the bus open, for example a frozen one, can create the storage again when it continues.
  if (isUnused && isFolderGone && databases.every((each) => each === 'deleted'))
    await decideOn(name, (register) => [markErased(register, storageName), undefined]);
  return isFolderGone && !databases.includes('kept');
}

/**
 * Finishes the sign-outs of all buses of the origin. While data is left, it tries again after growing pauses, for about
 * twenty minutes.
 */
export async function finishSignOuts(signal: AbortSignal, report: (hasLeftovers: boolean) => void) {
  for (let failures = 0; !signal.aborted; failures++) {
    // Without the register nobody can have signed out.
    const isErased = await eraseAll().catch(() => true);
    if (!signal.aborted) report(!isErased);
    if (isErased || failures === PAUSES_MAX) return;
    await within(backoffMs(PAUSES, failures), whenAborted(signal), () => {});
  }
}

/** See rooms/last-writes.ts. */
function eraseLastWrites(storageName: string): void {
  const storage = storageOfPage();
  for (const key of Object.keys(storage ?? {}))
    if (notePrefixesOf(storageName).some((prefix) => key.startsWith(prefix)))
      storage!.removeItem(key);
}

async function eraseAll(): Promise<boolean> {
  const erasing = [...(await allRegisters())].flatMap(([name, { signedOut }]) =>
    signedOut.flatMap(({ storageName, isErased }) =>
      isErased ? [] : eraseStore(name, storageName).catch(() => false),
    ),
  );
  return !(await Promise.all(erasing)).includes(false);
}

/** Every tab and worker that uses a store holds a lock with this prefix (tabs/control.ts). */
async function isInUse(storageName: string): Promise<boolean> {
  const { held = [] } = (await navigator.locks?.query()) ?? {};
  return held.some(({ name }) => name?.startsWith(`odradek/${storageName}/`));
}

async function eventually(attempt: () => Promise<boolean>): Promise<boolean> {
  // Counted and not timed, because the page may stand still.
  for (let left = WAIT_MS / RETRY_MS; !(await attempt()); left--) {
    if (left === 0) return false;
    await pause(RETRY_MS);
  }
  return true;
}
