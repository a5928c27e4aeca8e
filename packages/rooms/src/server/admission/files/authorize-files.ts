/** Decides whether a user may add references to a room. */
import { describeExcess } from '@odradek/ports/errors';
import type { User } from '../../../app/rules.ts';
import { quotaBytesOf, type FoundReference } from '../../../files/find-references.ts';
import { fileKeyOf, isAsAttached, isOwnerOf } from '../../../files/identity.ts';
import type { FileRef } from '../../../files/reference.ts';
import type { FileEntry } from '../../../store/state/files.ts';
import { wasUsedSince } from '../../log/file-records.ts';
import { ReferrerCache } from '../../log/referrer-cache.ts';
import type { Refused } from '../../log/writes/write.ts';
import type { Services } from '../../services.ts';
import type { Allowance } from '../../users/allowance.ts';
import { isCounted } from '../../users/file-bytes.ts';
import { whyRefused, whyUnreadable, type RuleCaller } from '../../users/rule-evaluator.ts';
import type { FileGrowth } from '../metering.ts';
import { refused } from '../validate-form.ts';
import { FileSearch, topicsWithFiles } from './visible-files.ts';

/** It does not tell whether the file exists. */
const NOT_VISIBLE: Refused = {
  errorName: 'NotAllowed',
  reason: 'you may refer only to files that you have attached, or that you can see in this room',
};
const MISPLACED: Refused = {
  errorName: 'NotAllowed',
  reason:
    'the file was attached in another room, or its reference was changed: attach it in this room, and change only its name',
};
const EXPIRED: Refused = {
  errorName: 'NotAllowed',
  reason: 'the file was unused for longer than limits.unusedFileMs: attach it again',
};

export interface FileCaller extends RuleCaller {
  readonly services: Services;
}

export interface FileWrite {
  readonly user: User;
  readonly room: string;
  readonly topic: string;
  /** Undefined if server code acts for the user. Then nobody has asked the read rule. */
  readonly allowance: Allowance | undefined;
}

/** Fails with `RuleFailed`, or if a store cannot answer. */
export async function authorizeFiles(
  caller: FileCaller,
  write: FileWrite,
  added: readonly FoundReference[],
): Promise<FileGrowth | Refused> {
  const { app, logs } = caller.services;
  const { user, room, topic } = write;
  const { partition } = logs.of(topic, room);
  const growth = { roomBytes: 0, ownBytes: 0 };
  // No index tells when the log loses one of these, so other writes do not share them.
  const formerRecords = new ReferrerCache();
  for (const [key, file] of new Map(added.map((it) => [it.key, it.file]))) {
    const isOwn = isOwnerOf(user.id, file.id);
    const refusal = await (isOwn
      ? whyOwnRefused(caller, write, key, file)
      : whyNotVisible(caller, write, key, formerRecords));
    if (refusal !== undefined) return refusal;
    const entry = partition.askNow(({ files }) => files!.entry(room, key));
    if (entry !== undefined && isCounted(app, partition, room, entry)) continue;
    growth.roomBytes += quotaBytesOf(file);
    if (isOwn) growth.ownBytes += quotaBytesOf(file);
  }
  return growth;
}

/** What the stores of the topics with files know of a file, after all writes that were acknowledged before the call. */
export async function entriesOf(
  { app, logs }: Services,
  room: string,
  key: string,
): Promise<FileEntry[]> {
  const entries = topicsWithFiles(app).map((topic) => {
    const { partition } = logs.of(topic, room);
    return partition.whenSynced(() => partition.ask(({ files }) => files!.entry(room, key)));
  });
  return (await Promise.all(entries)).filter((entry) => entry !== undefined);
}

async function whyOwnRefused(
  caller: FileCaller,
  { user, room }: FileWrite,
  key: string,
  file: FileRef,
): Promise<Refused | undefined> {
  const { app, clock } = caller.services;
  const entries = await entriesOf(caller.services, room, key);
  if (entries.length === 0)
    return isAsAttached(room, file) ? whyNotAttached(caller, user, room, file) : MISPLACED;
  // The collector may be removing such a file at this moment.
  const sinceMs = clock.wallTimeMs() - app.limits.unusedFileMs;
  return entries.some((entry) => wasUsedSince(entry, sinceMs)) ? undefined : EXPIRED;
}

/** Asks `limits.fileBytes` and the rule `attach`. Fails with `RuleFailed`. */
export async function whyNotAttached(
  caller: FileCaller,
  user: User,
  room: string,
  file: FileRef,
): Promise<Refused | undefined> {
  const { app } = caller.services;
  const { fileBytes } = app.limits;
  if (file.size > fileBytes)
    return refused(
      'RecordTooLarge',
      describeExcess('the file', file.size, 'limits.fileBytes', fileBytes),
    );
  const rules = app.rulesOf(room);
  if (rules?.attach === undefined) return undefined;
  const reason = await whyRefused(caller, {
    kind: 'write',
    rule: rules.attach,
    about: fileKeyOf(file),
    user,
    subject: { room, params: rules.params, file: { ...file } },
    room,
    usualReason: 'you may not attach this file here',
  });
  return reason === undefined ? undefined : refused('NotAllowed', reason);
}

async function whyNotVisible(
  caller: FileCaller,
  { user, room, allowance }: FileWrite,
  key: string,
  formerRecords: ReferrerCache,
): Promise<Refused | undefined> {
  if (!allowance && (await whyUnreadable(caller, { user: () => user }, room)) !== undefined)
    return NOT_VISIBLE;
  const search = new FileSearch(caller.services, { user, room, key });
  const isVisible =
    (await search.inPresentRecords()) ?? (await search.isInFormerRecord(formerRecords));
  allowance?.take('work', search.cost);
  return isVisible ? undefined : NOT_VISIBLE;
}
