/** Uploads by single requests, and what devices do with their copies. */
import { check, labelOf } from './checks.ts';
import { allow, isSurely, type File } from './model.ts';
import { bodyOf, problemOf } from './requests.ts';
import type { Operation, Step } from './site.ts';
import { anyOf, newFile } from './values.ts';
import { asServer, settle } from './writes.ts';

const REVIEW_MS = 3000;

/** A file that waits for its owner's requests. */
async function awaitedFile(step: Step): Promise<File> {
  const { site, random, room } = step;
  const open = site.model.files
    .filter((it) => isSurely(it, 'pending') && site.model.isReferenced(it))
    .filter((it) => it.owner !== null && it.ref.size === it.bytes.length);
  if (open.length > 0) return random.pick(open);
  const file = await newFile(step, 'requests');
  await asServer(site, { room, table: 'events', key: '', value: { photo: file.ref } }, file.owner!);
  return file;
}

async function* cutOff(bytes: Uint8Array): AsyncIterable<Uint8Array> {
  yield* bodyOf(bytes);
  throw new Error('the connection is lost');
}

const uploading =
  (kind: 'rest' | 'part' | 'wrong'): Operation[1] =>
  async (step) => {
    const { site, random } = step;
    const file = await awaitedFile(step);
    const ask = (): Promise<number> => site.world.result(site.requestsOf(file.owner!).offset(file));
    const start = await ask();
    const rest = file.bytes.subarray(start);
    const part = rest.subarray(0, random.below(rest.length));
    const { body, answer, offset } = {
      rest: { body: bodyOf(rest), answer: file.ref.size, offset: file.ref.size },
      part: { body: cutOff(part), answer: 'Unavailable', offset: start + part.length },
      wrong: { body: bodyOf(rest.map((byte) => byte ^ 1)), answer: 'Mismatch', offset: 0 },
    }[kind];
    const got = await site.world.result(
      site.requestsOf(file.owner!).append(file, start, body).catch(problemOf),
    );
    const reached = await ask();
    const finding = `${labelOf(file)} from ${start}: ${got}, and then at ${reached}`;
    check('service', got === answer && reached === offset, finding);
    file.mayHaveBytes = true;
    if (kind === 'rest') file.statuses = ['ready'];
    if (kind === 'rest' && start > 0) site.count('resumed upload');
    return finding;
  };

async function uploadIntoCrash(step: Step): Promise<string> {
  const { site, random } = step;
  const file = await awaitedFile(step);
  const requests = site.requestsOf(file.owner!);
  const start = await site.world.result(requests.offset(file));
  const sent = requests.append(file, start, bodyOf(file.bytes.subarray(start))).catch(String);
  await site.world.wait(random.below(30));
  await site.crash();
  file.mayHaveBytes = true;
  allow(file, 'ready');
  if ((await site.world.result(sent)) === file.ref.size) file.statuses = ['ready'];
  return labelOf(file);
}

async function uploadWithoutRight({ site, random, device }: Step): Promise<string | undefined> {
  const { model, world } = site;
  const isForbidden = (it: File): boolean => it.owner !== device.user || !model.isReferenced(it);
  const file = anyOf(
    random,
    model.files.filter((it) => isForbidden(it) || isSurely(it, 'gone')),
  );
  if (file === undefined) return undefined;
  const got = await world.result(
    site.requestsOf(device.user).append(file, 0, bodyOf(file.bytes)).catch(problemOf),
  );
  const finding = `The upload of ${labelOf(file)} gives ${got}`;
  if (isForbidden(file)) check('access', got === 'Missing', finding);
  else check('erasure', got === 'Gone', finding);
  return finding;
}

async function readOnDevice({ site, device }: Step): Promise<string | undefined> {
  const { model, world } = site;
  const files = model.files.filter(
    (it) => it.source !== 'forgery' && isSurely(it, 'ready') && model.sees(device.user, it),
  );
  if (!device.isOnline || files.length === 0) return undefined;
  for (const file of files) {
    const bytes = await world.result(device.read(file));
    check('service', bytes.equals(file.bytes), `The device has other bytes for ${labelOf(file)}`);
  }
  return files.map(({ ref }) => ref.name).join();
}

/** A device that connects sends its writes, and asks which of its copies it may keep. */
export async function reconnect(step: Step): Promise<string> {
  const { site, device } = step;
  const { model, world, nowMs } = site;
  const { user } = device;
  const copies = model.files.filter((it) => it.source !== 'forgery' && device.hasCopyOf(it));
  const hidden = copies.filter((it) => it.owner !== user && !model.sees(user, it));
  device.setOnline(false);
  await world.wait(100);
  device.setOnline(true);
  await site.untilConnected();
  const outcomes = await settle(step, nowMs);
  await world.wait(REVIEW_MS);
  model.age(site.nowMs);
  for (const file of copies) {
    const isErased = isSurely(file, 'gone');
    if (!isErased && (outcomes !== '' || !hidden.includes(file))) continue;
    check(
      isErased ? 'erasure' : 'access',
      !device.hasCopyOf(file),
      `The device of ${user} keeps ${labelOf(file)}`,
    );
    site.count(isErased ? 'erased copy of a device that reconnects' : 'hidden copy of a device');
  }
  return outcomes;
}

async function goOffline({ site, device }: Step): Promise<string | undefined> {
  if (site.devices.some(({ isOnline }) => !isOnline)) return undefined;
  device.setOnline(false);
  return '';
}

export const TRANSFERS: Record<string, Operation> = {
  'uploads the rest': [4, uploading('rest')],
  'uploads a part': [3, uploading('part')],
  'uploads wrong bytes': [2, uploading('wrong')],
  'uploads into a crash': [1, uploadIntoCrash],
  'uploads without a right': [2, uploadWithoutRight],
  'reads on the device': [5, readOnDevice],
  'goes offline': [3, goOffline],
  reconnects: [7, reconnect],
};
