/** Compares what users get, and what the store of files has, with the model. */
import { deepStrictEqual } from 'node:assert';
import { isKeyOf } from './bucket.ts';
import { USERS, isSurely, nameOf, type File, type Item, type Status } from './model.ts';
import { problemOf } from './requests.ts';
import type { Site } from './site.ts';

export const PROMISES = {
  access: 'no user gets a file without a visible reference',
  keeping: 'no referenced file is collected',
  erasure: 'after an erasure no copy is left',
  service: 'a user can upload, read and refer to what the rules allow',
  collection: 'an unused file goes',
};

export const labelOf = ({ ref, room, owner, statuses }: File): string =>
  `${ref.name} of ${owner} in ${room} (${statuses.join(' or ')})`;

export function check(promise: keyof typeof PROMISES, holds: boolean, finding: string): void {
  if (!holds) throw new Error(`Broken: ${PROMISES[promise]}. ${finding}`);
}

/** Marks are empty, so they are left out. */
const keysWithBytes = ({ world }: Site): string[] =>
  [...world.blobs.objects]
    .filter(([key, { bytes }]) => bytes.length > 0 && !key.startsWith('_claims/'))
    .map(([key]) => key);

export function checkBucket(site: Site): void {
  const { files } = site.model;
  const keys = keysWithBytes(site);
  for (const key of keys) {
    const owners = files.filter((file) => isKeyOf(file, key));
    check(
      'erasure',
      owners.some((it) => it.mayHaveBytes),
      `The store has ${key}: ${owners.map(labelOf).join()}`,
    );
  }
  for (const file of files.filter((it) => isSurely(it, 'ready')))
    check(
      'keeping',
      keys.some((key) => isKeyOf(file, key)),
      `The store lacks ${labelOf(file)}`,
    );
}

function checkStatus({ model }: Site, user: string, file: File, heard: string): void {
  const finding = `${user} hears '${heard}' of ${labelOf(file)}`;
  // The model knows whether the bytes are there, but not for how long they are expected.
  const status = heard === 'lost' ? 'pending' : heard;
  if (!model.sees(user, file)) {
    // An owner's device must learn what to upload, and what to erase.
    const own = model.isReferenced(file) ? ['pending', 'gone'] : ['gone'];
    check('access', status === 'unknown' || (user === file.owner && own.includes(status)), finding);
    if (status === 'unknown') return;
  }
  check('service', status !== 'unknown', finding);
  const promise = file.statuses.includes('gone') ? 'erasure' : 'keeping';
  check(promise, file.statuses.includes(status as Status), finding);
}

/** The files whose answer should have changed for this user, and some of the others. */
function filesToAsk(site: Site, user: string, isChosen: () => boolean): File[] {
  const { model, expectations } = site;
  return model.files.filter((file, at) => {
    const expected = [model.sees(user, file), model.isReferenced(file), file.statuses].join();
    const hasChanged = expectations.get(`${user} ${at}`) !== expected;
    expectations.set(`${user} ${at}`, expected);
    return hasChanged || isChosen();
  });
}

async function checkUser(site: Site, user: string, files: readonly File[]): Promise<File[]> {
  const { model } = site;
  const requests = site.requestsOf(user);
  const statuses = await requests.statuses(files);
  model.age(site.nowMs);
  const read: File[] = [];
  const downloads = files.map(async (file, at) => {
    const got = await requests.download(file).catch(problemOf);
    const finding = `${user} gets ${typeof got === 'string' ? got : 'bytes'} for ${labelOf(file)}`;
    checkStatus(site, user, file, statuses[at]!);
    if (!model.sees(user, file)) {
      check('access', got === 'Missing', finding);
      if (isSurely(file, 'ready') && model.isReferenced(file)) site.count('hidden file');
    } else if (typeof got === 'string') {
      const status = got === 'Missing' ? 'lost' : got.toLowerCase();
      checkStatus(site, user, file, status);
      site.count(`${status} file`);
    } else {
      checkStatus(site, user, file, 'ready');
      check('service', got.equals(file.bytes), `${finding}, but other ones`);
      site.count('ready file');
      read.push(file);
    }
  });
  await Promise.all(downloads);
  return read;
}

const byName = (items: readonly Item[]): object =>
  Object.fromEntries(items.map((it) => [nameOf(it), it.value]));

export async function checkAll(site: Site, isChosen: () => boolean): Promise<void> {
  const { model, world } = site;
  deepStrictEqual(world.violation, undefined);
  deepStrictEqual(byName(await site.storedItems()), byName(model.items));
  model.age(site.nowMs);
  model.noteUses(site.nowMs);
  checkBucket(site);
  const checks = USERS.map((user) => checkUser(site, user, filesToAsk(site, user, isChosen)));
  const read = await world.result(Promise.all(checks));
  // Whatever the collector was free to do before, a file that was read through a reference must now stay.
  for (const file of read.flat()) file.statuses = ['ready'];
}
