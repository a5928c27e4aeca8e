/** Generates files, and values that refer to them. Each user knows all references, also those that they may not see. */
import { createHash } from 'node:crypto';
import { newFileId } from '@odradek/rooms/files/identity';
import type { SeededRandom } from '@odradek/simulator/testing/rooms';
import { FIELDS, USERS, type File, type Reference, type Table, type Value } from './model.ts';
import type { Step } from './site.ts';

export const KEYS = ['a', 'b', 'c', 'd'];

const sha256 = (bytes: Buffer): Buffer => createHash('sha256').update(bytes).digest();

export const anyOf = <T>(random: SeededRandom, all: readonly T[]): T | undefined =>
  all.length === 0 ? undefined : random.pick(all);

/** Shows each reference by its name. */
export const textOf = (value: unknown): string =>
  JSON.stringify(value, (_, it: Partial<Reference> | null) => (it?.hash ? it.name : it));

export async function newFile(
  { site, random, device, room }: Step,
  source: File['source'],
): Promise<File> {
  const { model, world, nowMs } = site;
  const bytes = Buffer.from(random.bytes(20 + random.below(200)));
  const name = `${source}${model.files.length}`;
  const type = 'image/png';
  const owner = source === 'server' ? random.pick([...USERS, null]) : device.user;
  const attach = async (): Promise<Reference> => {
    if (source === 'device') return device.attach(room, name, bytes);
    if (source === 'server')
      return site
        .anyServer()
        .room(room)
        .attach(bytes, { name, type, ...(owner && { owner }) });
    const hash = sha256(sha256(bytes)).toString('hex');
    return { id: newFileId(random, owner), name, type, size: bytes.length, hash };
  };
  return model.add({ room, ref: await world.result(attach()), owner, bytes, source }, nowMs);
}

function forged({ site, random, room }: Step, file: File): File {
  const { model } = site;
  const change =
    file.room === room ? random.pick([{ size: file.ref.size - 1 }, { type: 'text/plain' }]) : {};
  const ref = { ...file.ref, ...change, name: `forgery${model.files.length}-${file.ref.name}` };
  return (
    model.fileOf(room, ref) ?? model.add({ ...file, room, ref, source: 'forgery' }, file.usedMs)
  );
}

export async function anyReference(step: Step, isOfServer = false): Promise<Reference> {
  const { site, random, room } = step;
  const { files } = site.model;
  if (files.length > 0 && random.happens(0.12)) return forged(step, random.pick(files)).ref;
  const known = anyOf(
    random,
    files.filter((it) => it.room === room),
  );
  if (known && random.happens(0.55)) return known.ref;
  const usual = isOfServer ? 'server' : 'device';
  return (await newFile(step, random.happens(0.3) ? 'requests' : usual)).ref;
}

export async function anyValue(step: Step, table: Table, isOfServer = false): Promise<Value> {
  const { random } = step;
  const field = isOfServer && random.happens(0.15) ? 'other' : random.pick(FIELDS);
  const first = await anyReference(step, isOfServer);
  return {
    [field]: field === 'images' ? [first, await anyReference(step, isOfServer)] : first,
    ...(table === 'cards' && { isPrivate: random.happens(0.3) }),
    ...(table === 'comments' && { card: random.pick(KEYS) }),
  };
}
