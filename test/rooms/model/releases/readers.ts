/** Compares each reader with the model. Each function throws if they differ. */
import { deepStrictEqual, rejects } from 'node:assert';
import { count, preloadedQuery } from '@odradek/rooms';
import { optionsOf, remarksOf } from './app.ts';
import type { Device } from './device.ts';
import { answerTo, isKey, nameOf, secretsIn, versionOf } from './model.ts';
import type { Person, Question, Release, Value } from './model.ts';
import type { Site } from './site.ts';

type Rows = Iterable<{ readonly key: string | null; readonly value: unknown }>;

const pairsOf = (rows: Rows): [string, unknown][] => Array.from(rows, (it) => [it.key!, it.value]);

export function expectEqual(subject: string, actual: unknown, expected: unknown): void {
  deepStrictEqual({ [subject]: actual }, { [subject]: expected });
}

function expectNoneHidden(site: Site, person: Person, subject: string, secrets: string[]): void {
  const visible = site.secretsOf(person);
  const hidden = secrets.filter((secret) => !visible.includes(secret));
  expectEqual(`hidden from ${person.id}, but in ${subject}`, hidden, []);
}

const fieldsOf = (index: readonly string[], release: Release): string =>
  index.map((id) => nameOf(release, id)).join();

function expectRemarks(site: Site, device: Device): void {
  const { person, room, remarks } = device;
  const seen = site.remarksSeenBy(person);
  expectEqual(
    `the remarks of ${person.id}`,
    { rows: device.shown(remarks), count: count(room, remarks as never).getSnapshot().count },
    { rows: seen, count: seen.size },
  );
}

/** The page must be online. Returns the kinds of comparisons that it has made. */
export function expectPage(site: Site, device: Device): string[] {
  const { person, queries } = device;
  const { release } = site;
  if (device.release !== undefined) expectRemarks(site, device);
  if (device.release !== release) return expectOtherPage(site, device);
  const seen = site.seenBy(person);
  expectEqual(`the rows of ${person.id}`, device.shown(), seen);
  // A loop ends with an error when it meets a later version, which was deployed before a rollback.
  if (!/has records of a newer version|has met records of/.test(String(device.loopError)))
    expectEqual(`the loop of ${person.id}`, device.loopError ?? device.followed, seen);
  // A row of a later version may have been replaced since, but an open query does not find that out.
  const lacksRows = [...site.rows.values()].some(({ version }) => version > versionOf(release));
  const isRolledBack = site.releases.some((it) => versionOf(it) > versionOf(release));
  return queries.flatMap(({ question, ...stores }) => {
    const all = answerTo(question, release, seen);
    const { rows, isComplete, hasMore } = stores.rows.getSnapshot();
    expectEqual(
      `${JSON.stringify(question)} of ${person.id}`,
      { rows: pairsOf(rows), isComplete, hasMore, count: stores.count.getSnapshot().count },
      {
        rows: all.slice(0, question.limit),
        isComplete: !lacksRows && (isComplete || !isRolledBack),
        hasMore: all.length > question.limit,
        count: all.length,
      },
    );
    return all.length > 0 ? ['answer of a page'] : [];
  });
}

/** A page of another release may lack rows, but it shows nothing that the running release hides. */
function expectOtherPage(site: Site, device: Device): string[] {
  const { person, queries, release } = device;
  // The earlier client keeps on the screen what it has shown of a row that now has a later version.
  if (release === undefined && site.releases.some((it) => versionOf(it) > 1)) return [];
  const shown = [[...device.shown()], queries.map(({ rows }) => pairsOf(rows.getSnapshot().rows))];
  // It keeps the earlier texts of a row that it cannot read any more.
  const hidden = site.release.hidden[person.role];
  const doubtful = secretsIn(JSON.stringify(shown)).filter(
    (secret) => isKey(secret) || site.fieldIds.get(secret)! in hidden,
  );
  expectNoneHidden(site, person, 'a page of another release', doubtful);
  if (release === undefined || release.number > site.release.number) return ['other page'];
  const indexes = site.release.indexes.map((index) => fieldsOf(index, site.release));
  if (queries.every(({ question }) => indexes.includes(fieldsOf(question.index, release))))
    return ['other page'];
  const isOutdated = Boolean(device.front.getSnapshot().outdated);
  expectEqual(`${person.id}'s page has lost an index, and is outdated`, isOutdated, true);
  return ['outdated page'];
}

export async function expectCleanStorage(site: Site, device: Device): Promise<void> {
  expectNoneHidden(site, device.person, 'the storage', await device.storedSecrets());
}

/** Each read of server code that takes a `user`. */
export async function expectServer(
  site: Site,
  user: Person,
  question: Question | undefined,
): Promise<void> {
  const { room, release } = site;
  const staff = site.staff as never;
  const seen = site.seenBy(user);
  const isNewer = ({ version }: { version: number }): boolean => version > versionOf(release);
  const expectRefusal = (read: Promise<unknown>): Promise<void> =>
    rejects(read, { errorName: 'ServerOutdated' });
  const got = new Map<string, unknown>();
  for (const [key, stored] of site.rows) {
    const reading = room.get(staff, key, { user });
    const row = await (isNewer(stored) ? expectRefusal(reading) : reading);
    if (row !== undefined) got.set(key, row.value);
  }
  expectEqual(`get for ${user.id}`, got, seen);
  const lacksRows = [...site.rows.values()].some(isNewer);
  const read = room.read(staff, { user });
  if (lacksRows) await expectRefusal(read);
  else expectEqual(`read for ${user.id}`, new Map(pairsOf(await read)), seen);
  const remarks = await room.read(remarksOf(site.staff) as never, { user }).catch((error) => {
    // Only a remark whose parent has a later version is a reason.
    if (!lacksRows || error.errorName !== 'ServerOutdated') throw error;
  });
  if (remarks)
    expectEqual(`remarks for ${user.id}`, new Map(pairsOf(remarks)), site.remarksSeenBy(user));
  const everything = await room.preload(staff, { user });
  expectNoneHidden(site, user, 'a preload', secretsIn(JSON.stringify(everything)));
  if (question === undefined) return;

  const query = optionsOf(question, release);
  const forUser = { ...(query as object), user } as never;
  const preloaded = await room.preload(staff, { user, query });
  const all: [string, Value][] = answerTo(question, release, seen);
  const first = all.slice(0, question.limit);
  const subject = `${JSON.stringify(question)} of server code for ${user.id}`;
  const { rows } = preloadedQuery(undefined, staff, preloaded, query).getSnapshot();
  expectEqual(`${subject}, preloaded`, pairsOf(rows), first);
  if (lacksRows) {
    await expectRefusal(room.query(staff, forUser));
    return expectRefusal(room.count(staff, forUser));
  }
  expectEqual(
    subject,
    { rows: pairsOf(await room.query(staff, forUser)), count: await room.count(staff, forUser) },
    { rows: first, count: all.length },
  );
}
