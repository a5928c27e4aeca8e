/** The table of what happens between writes. */
import { compact, move, promoteALink } from './cluster-work.ts';
import { ROOMS, USERS } from './model.ts';
import { mustAskAbout, unclearRows, type Version } from './room.ts';
import type { Site } from './site.ts';
import { settle, type Operation, type Pair, type Step } from './step.ts';
import { WRITERS, writeWith } from './writers.ts';

export const EVENTS: Readonly<Record<string, Operation>> = {
  'read marker': {
    weight: 3,
    run({ model, site, user, room, say }) {
      say(`${user} in ${room}`);
      const [seat, browser] = [model.seat(user, room), site.browser(user)];
      seat.marked.push(...seat.copy.events.keys());
      browser.room(room).unread(browser.topics.messages).markRead();
    },
  },
  cancel: {
    weight: 2,
    run({ model, site, random, say }) {
      const ids = random.shuffled([...site.pageWrites.keys()]);
      const id = ids.find((each) => model.outcomes.get(each) === 'pending') ?? ids[0];
      if (id === undefined) return;
      say(`#${id}`);
      const expected = model.cancel(id);
      site.pageWrites
        .get(id)!
        .cancel()
        .then((isInTime) => {
          if (isInTime !== expected) site.fail(`cancel() of #${id} has answered ${isInTime}`);
        }, site.fail);
    },
  },
  'cancel in a race': {
    weight: 2,
    async run(step) {
      const { model, site, id, user, room } = step;
      if (!model.pages.get(user)!.isOnline || model.seat(user, room).outbox.length > 0) return;
      await beginWrite(step);
      // Both answers are right, if the room agrees.
      if (await site.world.result(site.pageWrites.get(id)!.cancel())) model.cancel(id);
    },
  },
  erasure: {
    weight: 2,
    async run({ model, site, user, say }) {
      say(`${user}, without options`);
      const unclear = ROOMS.flatMap((room) => unclearRows(model.room(room), user));
      try {
        await expectErased(site, site.server.eraseAuthor(user), model.shownEditsOf(user));
      } catch (error) {
        // Compaction may have removed the proof that a row is the user's alone.
        const mayAsk = unclear.length > 0 || site.isCompacted;
        if (mayAsk && (error as Error).name === 'UnclearOwnership') return say('(rejected)');
        throw error;
      }
      if (unclear.some((row) => mustAskAbout(row, user)))
        site.fail('the erasure has not asked about a row that others have written');
      model.erase(user, false);
    },
  },
  'erasure with a decision': {
    weight: 1,
    async run({ model, site, user, random, say }) {
      const decision = random.pick(['keep', 'erase', 'erase'] as const);
      say(`${user}, and ${decision} the rows that ${user} has written last`);
      model.erase(user, decision === 'keep');
      await expectErased(
        site,
        site.server.eraseAuthor(user, {
          rows: { tasks: ({ author }) => (author === user ? decision : 'keep') },
        }),
        model.shownEditsOf(user),
      );
    },
  },
  'dry run of an erasure': {
    weight: 1,
    async run({ site, user, say }) {
      say(user);
      await site.world.result(site.server.eraseAuthor(user, { dryRun: true }));
    },
  },
  'deletion of the room': {
    weight: 1,
    async run({ model, site, room, say }) {
      say(room);
      model.deleteRoom(room);
      await expectErased(site, site.server.room(room).delete());
    },
  },
  'new version': { weight: 2, run: (step) => deploy(step, 2) },
  rollback: { weight: 2, run: (step) => deploy(step, 1) },
  reload: {
    weight: 2,
    async run({ model, site, user, room, say }) {
      say(`${user} gets version ${model.version}`);
      model.pages.get(user)!.version = model.version;
      const { isOnline } = model.pages.get(user)!;
      if (isOnline) say(`and has missed an expired deletion in ${room}`);
      await site.browser(user).load(model.version, isOnline ? room : undefined);
    },
  },
  'lost right': { weight: 1, run: (step) => setRight(step, false) },
  'regained right': { weight: 3, run: (step) => setRight(step, true) },
  offline: { weight: 2, run: (step) => toggle(step, false) },
  online: { weight: 4, run: (step) => toggle(step, true) },
  'cut connection': {
    weight: 4,
    run({ site, user, random, say }) {
      const frames = random.below(random.pick([4, 30]));
      say(`that of ${user}, after ${frames} more frames`);
      site.browser(user).framesUntilCut = frames;
    },
  },
  kill: {
    weight: 2,
    async run(step) {
      const { site, random, say } = step;
      const { world } = site;
      const node = random.pick([...world.brokers, ...world.gateways]);
      say(`${node.machine},`);
      await beginWrite(step);
      await killAndStart(site, node);
    },
  },
  backup: {
    weight: 2,
    async run({ model, site, say }) {
      say('of the broker and the search index');
      model.backUp();
      await site.backUp();
    },
  },
  restore: {
    weight: 3,
    async run(step) {
      const { model, site } = step;
      if (model.backup === undefined) return;
      await withoutPages(step, async () => {
        await forgetTakenBack(step);
        model.restore();
        await site.restore!();
      });
    },
  },
  move: { weight: 1, run: (step) => relocate(step, move) },
  'promoted link': { weight: 1, run: (step) => relocate(step, promoteALink) },
  compaction: {
    weight: 1,
    async run({ site, id, say, count }) {
      say('of rows and of the state topic');
      if (await compact(site, id)) count('compacted record');
    },
  },
  'handler that fails': {
    weight: 1,
    run({ site, room, say }) {
      say(`in ${room}`);
      site.index.failing.add(room);
    },
  },
  'handler that works again': {
    weight: 2,
    async run({ site, say }) {
      if (site.index.failing.size === 0) return;
      say('and its failures are retried');
      site.index.failing.clear();
      await site.world.wait(TAKEOVER_MS);
    },
  },
};

/** By then another server has taken over a handler, and the pause before a handler's next attempt is over. */
const TAKEOVER_MS = 10_000;

export async function killAndStart(
  { world, index }: Site,
  node: { kill(): void; start(): void },
): Promise<void> {
  index.mayRepeat = true;
  node.kill();
  node.start();
  await world.until(() => world.brokers[0]!.isUp && world.servers.every((it) => it.isReady));
  await world.wait(TAKEOVER_MS);
  index.mayRepeat = false;
}

/** Stops the simulation while a page's write is on its way. */
async function beginWrite(step: Step): Promise<void> {
  const {
    site: { world },
    random,
    say,
  } = step;
  const [events, writer] = [
    random.below(random.pick([6, 30])),
    random.pick(['page', 'mutation'] as const),
  ];
  say(`${events} simulated events after this ${writer}:`);
  await writeWith(WRITERS[writer], step);
  const end = world.scheduler.eventCount + events;
  await world.until(() => world.scheduler.eventCount >= end);
}

async function expectErased(
  site: Site,
  work: Promise<{
    readonly isErased: boolean;
    readonly remaining?: readonly { readonly records: number }[];
  }>,
  shownEdits = 0,
): Promise<void> {
  const { isErased, remaining = [] } = await site.world.result(work);
  const left = remaining.reduce((sum, { records }) => sum + records, 0);
  if (isErased !== (shownEdits === 0) || left !== shownEdits)
    site.fail(`isErased is ${isErased}, and ${left} records remain instead of ${shownEdits}`);
}

function setOnline({ model, site }: Pair, user: string, isOnline: boolean): void {
  model.pages.get(user)!.isOnline = isOnline;
  site.browser(user).page.setOffline(!isOnline);
}

function toggle(step: Step, isOnline: boolean): void {
  const user = [step.user, ...USERS].find((it) => step.model.pages.get(it)!.isOnline !== isOnline);
  if (user === undefined) return;
  step.say(user);
  setOnline(step, user, isOnline);
}

async function setRight({ model, site, say, ...step }: Step, hasRight: boolean): Promise<void> {
  const seats = [model.seat(step.user, step.room), ...model.seats];
  const seat = seats.find((each) => each.hasRight !== hasRight);
  if (seat === undefined) return;
  const { user, room } = seat;
  say(`${user} in ${room}`);
  seat.hasRight = hasRight;
  site.banned[hasRight ? 'delete' : 'add'](`${user} ${room}`);
  await site.world.result(site.server.recheck({ user, room }));
}

/** The pages return one by one, or stay offline, because the model cannot know who wins a race. */
async function withoutPages(step: Step, work: () => Promise<void>): Promise<void> {
  const { model, random } = step;
  const returning = random
    .shuffled(USERS)
    .filter((user) => random.happens(0.8) && model.pages.get(user)!.isOnline);
  step.say(`all pages go offline, and then return: ${returning.join(', ') || 'none'}`);
  for (const user of USERS) setOnline(step, user, false);
  await work();
  for (const user of returning) {
    setOnline(step, user, true);
    await settle(step);
  }
}

async function forgetTakenBack({ model, site }: Step): Promise<void> {
  // An answer that has arrived is still being stored.
  await site.world.wait(1);
  for (const seat of model.seats) {
    const texts = await site.browser(seat.user).keptTexts();
    model.forgetTakenBack(seat, ({ id }) => {
      const text = texts.get(Number(site.pageWrites.get(id)!.id.split(':')[1]));
      return text === undefined ? undefined : Number(/"write":(\d+)/.exec(text)?.[1] ?? id);
    });
    for (const { id, change } of seat.kept)
      if (change.type === 'publish') site.index.eventOfValue.set(change.value.write, id);
  }
}

async function deploy(step: Step, version: Version): Promise<void> {
  if (step.model.version === version) return;
  step.model.version = version;
  await withoutPages(step, () => step.site.deploy(version));
}

async function relocate({ model, site, say }: Step, how: typeof move): Promise<void> {
  say('to a new cluster, which has no backup yet');
  model.backup = undefined;
  await how(site);
}
