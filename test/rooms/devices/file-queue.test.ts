/** Tests the queue and the cache of files through their ports, in virtual time. */
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { MIB, TestServer, openDevice } from './virtual-files.ts';
import { HttpFailure } from '../../../packages/rooms/src/client/files/failures.ts';
import type { RoomFile } from '../../../packages/rooms/src/client/files/format.ts';
import {
  countUnsentFiles,
  hasResentWrites,
} from '../../../packages/rooms/src/client/files/hook.ts';
import { FileStore } from '../../../packages/rooms/src/client/files/stores.ts';
import {
  KEPT,
  WRITES,
  writeHead,
  type Head,
} from '../../../packages/rooms/src/client/storage/format.ts';

let server: TestServer;
let ann: ReturnType<typeof openDevice>;
let bob: typeof ann;
beforeEach(() => {
  server = new TestServer();
  ann = openDevice(server, 'ann');
  bob = openDevice(server, 'bob');
});

async function uploaded(size: number): Promise<RoomFile> {
  const file = await ann.attach(size);
  server.expect(file);
  await server.pass(2);
  return file;
}

function cutOnceBehind(bytes: number): void {
  server.onChunk = (_, offset) => {
    if (offset < bytes) return;
    server.onChunk = () => {};
    throw new Error('cut');
  };
}

describe('an upload', () => {
  it('waits for a record, and goes on at the offset of the server', async () => {
    const file = await ann.attach(3 * MIB + 1);
    const own = ann.show(file);
    const other = bob.show(file);
    await server.pass(60);
    expect([own.snapshot.state, other.snapshot.state]).toEqual(['uploading', 'missing']);
    const { url } = own.snapshot;
    cutOnceBehind(MIB);
    server.expect(file);
    await server.pass(60);
    expect(own.snapshot).toMatchObject({ state: 'ready', url });
    expect(bob.urls.get(other.snapshot.url!)!.bytes.equals(ann.urls.get(url!)!.bytes)).toBe(true);
    expect(server.counts).toMatchObject({ sent: file.ref.size, fetched: file.ref.size });
  });

  it.each([
    [403, 'failed', 'UploadRefused'],
    [413, 'failed', 'UploadRefused'],
    [460, 'failed', 'FileDamaged'],
    [507, 'uploading', 'Unavailable'],
  ])(
    'that gets %i holds up no other, is reported, and keeps its bytes',
    async (status, state, errorName) => {
      const bad = await ann.attach(MIB);
      server.onChunk = ({ key }) =>
        key === bad.key && Promise.reject(new HttpFailure(status, 'no'));
      server.expect(bad);
      await uploaded(10);
      await server.pass(60);
      expect(ann.files.uploads.list('a')).toMatchObject([{ state, error: { errorName } }]);
      expect(ann.errors).toMatchObject([{ errorName }]);
      server.onChunk = () => {};
      await ann.files.uploads.get(bad.path)!.retry();
      await server.pass(60);
      expect(server.statuses.get(bad.key)).toBe('ready');
    },
  );

  it('passes a proxy that limits the size of requests', async () => {
    server.onChunk = (_file, _offset, length) =>
      length > MIB / 8 && Promise.reject(new HttpFailure(413, 'no'));
    const file = await uploaded(5 * MIB);
    await server.pass(10);
    expect(server.statuses.get(file.key)).toBe('ready');
  });

  it('is not named to the server after the stored note of a takeover, unless a write of that time has it', async () => {
    ann.setOnline(false);
    const [refused, written] = [await ann.attach(10), await ann.attach(20)];
    const note = { count: 1, written: [written.ref.id] };
    await ann.outbox.transact('strict', async (all) => all.put('takeovers', 0, note));
    const later = await ann.attach(30);
    const status = vi.spyOn(server, 'status');
    for (const file of [refused, written, later]) server.expect(file);
    ann.setOnline(true);
    await server.pass(120);
    const named = new Set(status.mock.calls.flatMap(([{ files }]) => files.map(({ key }) => key)));
    expect([server.counts.sent, named]).toEqual([50, new Set([written.key, later.key])]);
    expect(ann.errors).toMatchObject([{ errorName: 'OtherApp' }]);
  });

  it('gives way to a small file on a slow link', async () => {
    server.onChunk = (_file, _offset, length) =>
      new Promise<void>((resolve) => server.clock.setTimeout(resolve, length / 50));
    const files = [await uploaded(4 * MIB), await uploaded(1000)];
    await server.pass(20);
    expect(files.map(({ key }) => server.statuses.get(key))).toEqual(['pending', 'ready']);
  });

  it('is repeated after a restore, also if the record returns later', async () => {
    const early = await uploaded(10);
    const late = await uploaded(20);
    server.expect(early);
    server.statuses.delete(late.key);
    ann.reconnect();
    await server.pass(20);
    server.expect(late);
    await server.pass(60);
    expect(server.counts.sent).toBe(60);
  });

  it('is repeated before `flush` resolves, also if the review has come too early', async () => {
    const file = await uploaded(10);
    server.statuses.delete(file.key);
    ann.reconnect();
    await server.pass(2);
    server.expect(file);
    const flushed = ann.files.flush().then(() => server.statuses.get(file.key));
    await server.pass(2);
    expect(await flushed).toBe('ready');
  });

  it('is counted by a sign-out after a restore, also if the review has come too early', async () => {
    const file = await uploaded(10);
    server.statuses.delete(file.key);
    ann.reconnect();
    await server.pass(2);
    server.expect(file);
    server.onChunk = () => Promise.reject(new Error('cut'));
    const counted = ann.front.verifiedUnsent().then(() => countUnsentFiles(ann.storage));
    await server.pass(2);
    expect(await counted).toEqual({ pending: 1, refused: 0 });
  });

  it('costs `flush` and a sign-out no request once the server has confirmed it', async () => {
    await uploaded(10);
    const { asked } = server.counts;
    await Promise.all([ann.files.flush(), ann.front.verifiedUnsent(), server.pass(1)]);
    expect(server.counts.asked).toBe(asked);
  });

  it('begins on a full device once the borrowed url of its draft is confirmed', async () => {
    const bob = openDevice(server, 'bob', undefined, 'ws://app.test/bus');
    const setAddresses = (...addresses: string[]): Promise<void> =>
      bob.outbox.transact('strict', async (all) => all.put('app', 0, { addresses }));
    bob.setOnline(false);
    await setAddresses('ws://app.test/bus?1');
    const file = await bob.attach(10);
    await setAddresses('ws://app.test/bus', 'ws://app.test/bus?1');
    bob.storage.quota = 0;
    server.expect(file);
    bob.setOnline(true);
    await server.pass(5);
    expect(server.statuses.get(file.key)).toBe('ready');
  });

  it('counts for a sign-out if the connection that has confirmed it is dead', async () => {
    await uploaded(10);
    ann.socket.isDead = true;
    const [counted] = await Promise.all([ann.front.verifiedUnsent(), server.pass(6)]);
    expect(counted).toEqual({ pending: 0, refused: 0, unverified: 1 });
  });

  it('does not make a sign-out wait again for a connection that has not answered about its writes', async () => {
    await uploaded(10);
    const kept = [{ room: 'a', topic: 'messages' }];
    vi.spyOn(ann.room.front.publisher, 'keptLanes').mockResolvedValue(kept as never);
    ann.socket.isDead = true;
    const verify = vi.spyOn(ann.files, 'verify');
    const onCounted = vi.fn<(counted: unknown) => void>();
    void ann.front.verifiedUnsent().then(onCounted);
    await server.pass(6);
    expect(onCounted).toHaveBeenCalledWith({ pending: 0, refused: 0, unverified: 1 });
    expect(verify).toHaveResolvedWith({ unverified: 1 });
    expect(ann.errors).toMatchObject([{ errorName: 'Unavailable' }]);
  });

  it('stays if a restored server denies it while the connection is dead', async () => {
    const file = await uploaded(10);
    await server.pass(70);
    ann.socket.isDead = true;
    server.statuses.delete(file.key);
    ann.show(file);
    await server.pass(10);
    ann.socket.isDead = false;
    ann.reconnect();
    await server.pass(2);
    server.expect(file);
    await server.pass(70);
    expect(server.statuses.get(file.key)).toBe('ready');
  });

  it('counts for a sign-out if the server gives no status', async () => {
    await uploaded(10);
    server.onStatus = () => new Promise(() => {});
    ann.reconnect();
    const counted = ann.front.verifiedUnsent();
    await server.pass(6);
    expect(await counted).toMatchObject({ pending: 0, unverified: 1 });
    expect(ann.errors).toMatchObject([{ errorName: 'Unavailable' }]);
  });

  it.each(['the network', 'the login'])('is unchecked at a sign-out without %s', async (lack) => {
    await uploaded(10);
    server.onStatus = () => Promise.reject(new HttpFailure(401, 'the session has ended'));
    if (lack === 'the network') ann.setOnline(false);
    else ann.reconnect();
    const [counted] = await Promise.all([ann.front.verifiedUnsent(), server.pass(6)]);
    expect(counted).toEqual({ pending: 0, refused: 0, unverified: 0, unchecked: 1 });
  });

  it('lets a sign-out count a write that is made during its check', async () => {
    await uploaded(10);
    server.onStatus = () => new Promise(() => {});
    ann.reconnect();
    const counted = ann.front.verifiedUnsent();
    await server.pass(1);
    await ann.front.room('a').publish('messages', { value: 'late' });
    await server.pass(6);
    expect(await counted).toMatchObject({ pending: 1 });
  });

  describe('after lost writes were queued again', () => {
    const setHead = (fields: Partial<Head>): Promise<void> =>
      ann.outbox.transact('strict', async (all) =>
        writeHead(all, { ...EMPTY_HEAD, resent: 1, ...fields }),
      );
    const EMPTY_HEAD = { writer: 'w', sequence: 0, pending: 0, refused: 0, bytes: 0, epoch: 1 };
    const NO_CHANGE = {
      ...({ type: 'writes', isFirst: false, writer: 'w' } as const),
      ...{ sequence: 0, set: [], removed: [] },
    };
    async function unverified(): Promise<number> {
      const [counted] = await Promise.all([ann.front.verifiedUnsent(), server.pass(6)]);
      return counted.unverified;
    }

    it.each(['hangs', 'fails', 'is offline'])(
      'counts as unverified if the server %s',
      async (how) => {
        await uploaded(10);
        ann.setOnline(false);
        await setHead({});
        server.onStatus = () =>
          how === 'hangs' ? new Promise(() => {}) : Promise.reject(new Error('down'));
        ann.setOnline(how !== 'is offline');
        expect(await unverified()).toBe(1);
        server.onStatus = async () => {};
        ann.reconnect();
        expect(await unverified()).toBe(0);
      },
    );

    it('stays in doubt while its lost write is refused, because the app may resend that', async () => {
      const file = await uploaded(10);
      server.statuses.delete(file.key);
      await setHead({ refused: 1 });
      ann.reconnect();
      await server.pass(10);
      ann.setOnline(false);
      expect(await unverified()).toBe(1);
    });

    it('is confirmed without a sign-out, but only when the lost writes are answered', async () => {
      const file = await uploaded(10);
      server.statuses.delete(file.key);
      await setHead({ hasLoss: true });
      ann.reconnect();
      await server.pass(10);
      expect(await hasResentWrites(ann.outbox)).toBe(true);
      server.expect(file);
      // The message comes before the head is stored.
      ann.files.hear(NO_CHANGE);
      await server.pass(1);
      await setHead({});
      await server.pass(10);
      expect(server.statuses.get(file.key)).toBe('ready');
      ann.setOnline(false);
      expect(await unverified()).toBe(0);
    });

    it.each([{ refused: 1 }, { resent: undefined }])(
      'reads the outbox only after news that can end a doubt, with %j',
      async (fields) => {
        await uploaded(10);
        await setHead(fields);
        ann.reconnect();
        await server.pass(10);
        const transact = vi.spyOn(ann.outbox, 'transact');
        await server.pass(120);
        expect(transact).not.toHaveBeenCalled();
        ann.files.hear(NO_CHANGE);
        await server.pass(120);
        expect(transact).toHaveBeenCalledTimes(fields.refused ? 2 : 0);
      },
    );
  });

  it('is repeated if the check of its kept write takes minutes', async () => {
    const file = await uploaded(10);
    const body = Buffer.from(JSON.stringify(file.ref));
    await ann.outbox.transact('strict', async (all) => all.put(KEPT, 0, { place: 0, body }));
    server.statuses.delete(file.key);
    ann.reconnect();
    ann.room.front.mirror.setUnverified('older');
    await server.pass(180);
    server.expect(file);
    await server.pass(700);
    expect(server.statuses.get(file.key)).toBe('ready');
  });

  it('trusts no answer that is for another user', async () => {
    const cached = await uploaded(10);
    server.otherUser = 'eve';
    server.statuses.set(cached.key, 'gone');
    await uploaded(20);
    ann.reconnect();
    await server.pass(120);
    expect([server.counts.sent, ann.storage.bytes]).toEqual([10, 30]);
  });
});

describe.each(['a draft', 'an uploaded file'])(
  '%s of a call that has run in a database',
  (kind) => {
    async function called({ isUnused = true, isOutside = true } = {}): Promise<RoomFile> {
      const file = await (kind === 'a draft' ? ann.attach(10) : uploaded(10));
      const body = Buffer.from(JSON.stringify(file.ref));
      await ann.outbox.transact('strict', async (all) =>
        all.put(KEPT, 0, { place: 0, body, isOutside }),
      );
      server.statuses.delete(file.key);
      if (isUnused) server.unused.add(file.key);
      ann.reconnect();
      return file;
    }

    it('counts as unsent until its row arrives, and is then uploaded', async () => {
      const file = await called();
      for (const seconds of [2, 700]) {
        await server.pass(seconds);
        expect(await countUnsentFiles(ann.storage)).toEqual({ pending: 1, refused: 0 });
      }
      const [isDiscarded] = await Promise.all([ann.files.discard(file), server.pass(1)]);
      expect(isDiscarded).toBe(false);
      server.expect(file);
      await server.pass(310);
      expect([server.statuses.get(file.key), ann.errors]).toEqual(['ready', []]);
    });

    it('is reported once if a flush ends without it', async () => {
      await called();
      for (let n = 0; n < 2; n++) await Promise.all([ann.files.flush(), server.pass(1)]);
      expect(ann.errors).toMatchObject([{ errorName: 'FileAwaitsRow' }]);
    });

    it.each([{ isUnused: false }, { isOutside: false }])('does not with %j', async (fields) => {
      await called(fields);
      await Promise.all([ann.files.flush(), server.pass(70)]);
      expect(await countUnsentFiles(ann.storage)).toEqual({ pending: 0, refused: 0 });
      expect(ann.errors).toEqual([]);
    });
  },
);

describe.each(['has ended', 'still runs'])(
  'a file whose record the log has lost, if its upload %s,',
  (upload) => {
    async function lost({ hasDatabase = true, isUnused = true } = {}): Promise<RoomFile> {
      if (upload === 'still runs') server.onChunk = () => new Promise(() => {});
      const file = await uploaded(10);
      server.onChunk = () => {};
      server.hasDatabase = hasDatabase;
      server.statuses.delete(file.key);
      if (isUnused) server.unused.add(file.key);
      ann.reconnect();
      await server.pass(700);
      return file;
    }

    it('counts as unsent until the database delivers the row, and is then uploaded', async () => {
      const file = await lost();
      expect(await countUnsentFiles(ann.storage)).toEqual({ pending: 1, refused: 0 });
      server.expect(file);
      await server.pass(310);
      expect([server.statuses.get(file.key), ann.errors]).toEqual(['ready', []]);
    });

    it('can be discarded', async () => {
      const file = await lost();
      const [isDiscarded] = await Promise.all([ann.files.discard(file), server.pass(1)]);
      expect([isDiscarded, ann.storage.bytes]).toEqual([true, 0]);
    });

    it('is given up after 30 days, with an error', async () => {
      await lost();
      ann.setOnline(false);
      server.clock.advance(30 * 24 * 3_600_000);
      ann.setOnline(true);
      await server.pass(70);
      expect([ann.errors, ann.storage.bytes]).toMatchObject([[{ errorName: 'FileEvicted' }], 0]);
    });

    it.each([{ hasDatabase: false }, { isUnused: false }])('is not unsent with %j', async (it) => {
      await lost(it);
      expect(await countUnsentFiles(ann.storage)).toEqual({ pending: 0, refused: 0 });
    });
  },
);

describe("the user's own file that the server denies after a connect", () => {
  async function denied(quota = Infinity) {
    const file = await uploaded(10);
    const shown = ann.show(file);
    await server.pass(1);
    expect(ann.urls.size).toBe(1);
    server.statuses.delete(file.key);
    ann.storage.quota = quota;
    ann.reconnect();
    await server.pass(2);
    return { file, shown };
  }

  it.each([Infinity, 0])('is stored but not shown, with a quota of %d', async (quota) => {
    const { file, shown } = await denied(quota);
    expect([shown.snapshot.state, ann.urls.size, ann.storage.bytes]).toEqual(['loading', 0, 10]);
    const read = ann.files.obtain(file, 'read').catch((error: unknown) => error);
    await server.pass(60);
    expect(await read).toMatchObject({ errorName: 'FileUnknown' });
    expect([shown.snapshot.state, ann.storage.bytes, ann.errors]).toEqual(['missing', 0, []]);
  });

  it('is not shown by a later page that is offline', async () => {
    const { file } = await denied();
    await ann.front.close();
    ann = openDevice(server, 'ann', ann.storage);
    ann.setOnline(false);
    const shown = ann.show(file);
    await server.pass(1);
    expect([shown.snapshot.state, ann.urls.size]).toEqual(['offline', 0]);
  });

  it.each([Infinity, 0])('is shown again with its record, with a quota of %d', async (quota) => {
    const { file, shown } = await denied(quota);
    server.statuses.set(file.key, 'ready');
    await server.pass(2);
    expect([shown.snapshot.state, server.counts.fetched, ann.errors]).toEqual(['ready', 0, []]);
  });

  it('is shown as long as its write is being resent', async () => {
    const { file, shown } = await denied();
    const write = { sequence: 1, body: Buffer.from(JSON.stringify(file.ref)) };
    await ann.outbox.transact('strict', async (all) => all.put(WRITES, 1, write));
    ann.files.hear({ type: 'writes', set: [write] } as never);
    await server.pass(1);
    const { snapshot } = shown;
    expect(snapshot.state).toBe('ready');
    ann.reconnect();
    await server.pass(70);
    expect(shown.snapshot).toBe(snapshot);
  });
});

describe('a draft', () => {
  it.each(['the same', 'a later'])(
    'is reported once if %s page writes it after a discard',
    async (page) => {
      const file = await ann.attach(10);
      expect(await ann.files.discard(file)).toBe(true);
      if (page === 'a later') ann = openDevice(server, 'ann', ann.storage);
      const write = { outcome: { state: 'sent' }, body: Buffer.from(JSON.stringify(file.ref)) };
      for (let count = 0; count < 2; count++)
        ann.files.hear({ type: 'writes', set: [write] } as never);
      await server.pass(1);
      expect(ann.errors).toMatchObject([{ errorName: 'FileDiscarded' }]);
    },
  );

  it('is reported when it is shown, if the backend has written it after a discard', async () => {
    const file = await ann.attach(10);
    await ann.files.discard(file);
    server.expect(file);
    ann.show(file);
    await server.pass(1);
    expect(ann.errors).toMatchObject([{ errorName: 'FileDiscarded' }]);
  });

  it('can be discarded on a full device', async () => {
    const file = await ann.attach(10);
    ann.storage.quota = 0;
    expect([await ann.files.discard(file), ann.storage.bytes]).toEqual([true, 0]);
    server.expect(file);
    ann.show(file);
    await server.pass(1);
    expect(ann.errors).toMatchObject([{ errorName: 'FileDiscarded' }]);
  });

  it('goes after 30 days or when it is discarded, unless a write refers to it', async () => {
    const written = await ann.attach(1);
    await ann.attach(10);
    void ann.room.publish('photos', { value: written.ref });
    expect(await ann.files.discard(written)).toBe(false);
    expect(await ann.files.discard(await ann.attach(100))).toBe(true);
    for (const [days, bytes] of [
      [29, 11],
      [2, 1],
    ] as const) {
      server.clock.suspend(days * 86_400_000);
      await server.pass(1);
      expect(ann.storage.bytes).toBe(bytes);
    }
    expect(ann.errors).toMatchObject([{ errorName: 'FileEvicted' }]);
  });

  it('is reported if it is written again after its failed upload was discarded', async () => {
    server.onChunk = () => Promise.reject(new HttpFailure(403, 'no'));
    const file = await uploaded(10);
    await ann.files.discard(file);
    const write = { outcome: { state: 'sent' }, body: Buffer.from(JSON.stringify(file.ref)) };
    ann.files.hear({ type: 'writes', set: [write] } as never);
    await server.pass(1);
    expect(ann.errors).toMatchObject([
      { errorName: 'UploadRefused' },
      { errorName: 'FileDiscarded' },
    ]);
  });

  it("is not discarded if the app's backend has just referred to it", async () => {
    const file = await ann.attach(1);
    await server.pass(60);
    server.expect(file);
    expect(await ann.files.discard(file)).toBe(false);
  });

  it('leaves nothing behind if its tab ends while it is stored', async () => {
    const attaching = ann.attach(5 * MIB);
    while (ann.storage.bytes === 0) await Promise.resolve();
    void ann.front.close();
    await expect(attaching).rejects.toThrow('closed');
    expect(ann.storage.bytes).toBe(MIB);
    openDevice(server, 'ann', ann.storage);
    await server.pass(21 * 60);
    expect(ann.storage.bytes).toBe(0);
  });
});

describe('a file whose row is deleted before its upload ends', () => {
  const unsent = async (): Promise<number> => (await countUnsentFiles(ann.storage)).pending;

  async function orphan(meanwhile = (): void => {}): Promise<RoomFile> {
    server.onChunk = ({ key }) => {
      server.onChunk = () => {};
      server.statuses.delete(key);
      meanwhile();
      throw new HttpFailure(404, 'no such upload');
    };
    const file = await uploaded(MIB);
    await server.pass(2);
    return file;
  }

  it('is not unsent, and is uploaded if the row returns', async () => {
    const file = await orphan();
    const shown = ann.show(file);
    await server.pass(1);
    expect([await unsent(), ann.files.uploads.list('a')]).toEqual([0, []]);
    expect(shown.snapshot.state).toBe('missing');
    server.expect(file);
    await server.pass(5);
    expect([server.counts.sent, shown.snapshot.state, ann.errors]).toEqual([MIB, 'ready', []]);
  });

  it('is unsent again as soon as a write refers to it', async () => {
    const body = Buffer.from(JSON.stringify((await orphan()).ref));
    ann.setOnline(false);
    expect(await unsent()).toBe(0);
    ann.files.hear({ type: 'writes', set: [{ body }] } as never);
    await server.pass(1);
    expect(await unsent()).toBe(1);
  });

  it('stays unsent while a restore may be the cause', async () => {
    await orphan(ann.reconnect);
    await server.pass(30);
    expect(await unsent()).toBe(1);
    await server.pass(30);
    expect(await unsent()).toBe(0);
  });

  it('is told from a draft by its accepted write, if the server has never awaited it', async () => {
    const body = Buffer.from(JSON.stringify((await ann.attach(1)).ref));
    const draft = await ann.attach(2);
    await ann.outbox.transact('strict', async (all) => all.put(KEPT, 0, { place: 0, body }));
    ann.reconnect();
    await server.pass(61);
    expect(ann.files.uploads.list('a')).toMatchObject([{ file: draft.ref }]);
  });

  it('gives its space to a new file on a full device', async () => {
    await orphan();
    ann.storage.quota = MIB;
    await Promise.all([ann.attach(10), server.pass(10)]);
    expect(ann.storage.bytes).toBe(10);
    expect(ann.errors).toMatchObject([{ errorName: 'FileEvicted' }]);
  });
});

describe('a full device', () => {
  it('evicts its cache, then rejects, and still uploads what it has accepted', async () => {
    await uploaded(2 * MIB);
    ann.storage.quota = 3 * MIB;
    const [accepted] = await Promise.all([ann.attach(2 * MIB), server.pass(10)]);
    const [error] = await Promise.all([
      ann.attach(2 * MIB).catch((cause: unknown) => cause),
      server.pass(10),
    ]);
    expect(error).toMatchObject({ errorName: 'DeviceFull' });
    expect(ann.storage.bytes).toBe(2 * MIB);
    ann.storage.quota = 0;
    server.expect(accepted);
    await server.pass(30);
    expect([server.statuses.get(accepted.key), ann.storage.bytes]).toEqual(['ready', 0]);
  });

  it('still shows files', async () => {
    bob.storage.quota = 0;
    const shown = bob.show(await uploaded(10));
    await server.pass(10);
    expect([shown.snapshot.state, bob.errors]).toEqual(['ready', []]);
  });
});

describe('a download', () => {
  it.each(['read', 'keep'] as const)('to %s goes on where it was cut', async (purpose) => {
    const file = await uploaded(3 * MIB);
    cutOnceBehind(MIB);
    await Promise.all([bob.files.obtain(file, purpose), server.pass(5)]);
    expect([server.counts.fetched, bob.storage.bytes]).toEqual([3 * MIB, 3 * MIB]);
  });

  it('neither shows nor stores wrong bytes', async () => {
    const file = await uploaded(100);
    server.contents.get(file.key)![50]! ^= 1;
    const shown = bob.show(file);
    await server.pass(60);
    expect(shown.snapshot).toMatchObject({ state: 'failed', error: { errorName: 'FileDamaged' } });
    expect([bob.urls.size, bob.storage.bytes, bob.errors.length]).toEqual([0, 0, 1]);
  });

  it('of 300 files needs two questions and two connections', async () => {
    const files = await Promise.all(Array.from({ length: 300 }, () => ann.attach(10)));
    server.expect(...files);
    await server.pass(30);
    let open = 0;
    server.onChunk = () => new Promise(() => (open += 1));
    server.counts.asked = 0;
    for (const file of files) bob.show(file);
    await server.pass(10);
    expect([server.counts.asked, open]).toEqual([2, 2]);
  });

  it('of a stream gets a new URL if its token ends early, but not if the server is busy', async () => {
    const shown = bob.show(await uploaded(10), 'stream');
    await server.pass(1);
    const { url } = shown.snapshot;
    server.onTicket = () => Promise.reject(new HttpFailure(503, 'busy'));
    await server.pass(60);
    expect(shown.snapshot.url).toBe(url);
    server.onTicket = () => Promise.reject(new HttpFailure(401, 'no'));
    await server.pass(30);
    expect(shown.snapshot.url).toMatch(/^stream/);
    expect(shown.snapshot.url).not.toBe(url);
  });

  it('of a stream keeps its URL until the ticket is about to expire', async () => {
    const shown = bob.show(await uploaded(10), 'stream');
    await server.pass(1);
    const { url } = shown.snapshot;
    bob.reconnect();
    await server.pass(26 * 60);
    expect(shown.snapshot.url).toBe(url);
    await server.pass(2 * 60);
    expect(shown.snapshot.url).toMatch(/^stream/);
    expect(shown.snapshot.url).not.toBe(url);
  });
});

describe('the cache', () => {
  it('evicts what was least recently used, and nothing that is kept', async () => {
    const files: RoomFile[] = [];
    for (const size of [1000, 101, 102, 104, 500]) files.push(await uploaded(size));
    await bob.files.space.setBudget(250);
    await bob.files.obtain(files[0]!, 'keep');
    for (const at of [1, 2, 1, 3, 4])
      await Promise.all([bob.files.obtain(files[at]!, 'read'), server.pass(1)]);
    bob.setOnline(false);
    const shown = files.map((file) => bob.show(file));
    await server.pass(1);
    expect(shown.map(({ snapshot }) => snapshot.state).join()).toBe(
      'ready,ready,offline,ready,offline',
    );
  });

  it.each(['gone', 'unknown'] as const)(
    'loses a file that is %s without any hint, and then has no timer',
    async (status) => {
      const file = await uploaded(10);
      await bob.files.obtain(file, 'keep');
      const shown = ann.show(file);
      server.statuses.set(file.key, status);
      await server.pass(10 * 60);
      expect(shown.snapshot).toMatchObject({ state: 'missing', url: undefined });
      expect([ann.storage.bytes, bob.storage.bytes, ann.urls.size]).toEqual([0, 0, 0]);
      expect(ann.errors).toEqual([]);
      expect(bob.errors).toMatchObject(status === 'gone' ? [] : [{ errorName: 'FileEvicted' }]);
      ann.files.endReading(file, shown);
      await server.pass(10 * 60);
      expect(server.clock.pendingTimers).toBe(0);
    },
  );

  it("reports that it has removed the user's own kept file, and can keep it again", async () => {
    const file = await uploaded(10);
    await ann.files.obtain(file, 'keep');
    server.statuses.delete(file.key);
    await server.pass(10 * 60);
    expect([ann.storage.bytes, ann.errors]).toMatchObject([0, [{ errorName: 'FileEvicted' }]]);
    server.statuses.set(file.key, 'ready');
    await ann.files.obtain(file, 'keep');
    expect(ann.storage.bytes).toBe(10);
  });
});

describe('a copy goes before the next full review', () => {
  function hearRow(value: Uint8Array | null): void {
    bob.room.front.wants.rooms.set(99, 'a');
    const update = { change: { records: [{ key: 'row', value, headers: [] }] } };
    bob.files.hear({ type: 'update', id: 99, update } as never);
  }

  it.each(['gone', 'unknown'] as const)(
    'if it or a file of its room is opened and %s',
    async (status) => {
      const files = [await uploaded(10), await uploaded(20)];
      for (const file of files) await bob.files.obtain(file, 'keep');
      await server.pass(2);
      for (const { key } of files) server.statuses.set(key, status);
      const shown = [ann, bob].map((device) => device.show(files[0]!));
      await server.pass(0);
      expect(shown.map(({ snapshot }) => snapshot.state)).toEqual(['missing', 'missing']);
      expect([ann.storage.bytes, bob.storage.bytes, bob.urls.size]).toEqual([0, 0, 0]);
    },
  );

  it('if its file is erased a moment after its record', async () => {
    const file = await uploaded(10);
    bob.show(file);
    await server.pass(2);
    hearRow(null);
    await server.pass(5);
    expect(bob.storage.bytes).toBe(10);
    server.statuses.set(file.key, 'gone');
    await server.pass(15);
    expect(bob.storage.bytes).toBe(0);
  });

  /** Bob's page stands still between the last block of a download and its entry, as if it had been closed there. */
  async function cacheHalfway() {
    const file = await uploaded(10);
    const { transact } = bob.storage;
    let goOn;
    const standing = new Promise((resolve) => (goOn = resolve));
    vi.spyOn(bob.storage, 'transact').mockImplementation(async (mode, work) => {
      const hadBytes = bob.storage.bytes > 0;
      const result = await transact(mode, work);
      if (!hadBytes && bob.storage.bytes > 0) await standing;
      return result;
    });
    bob.show(file);
    await server.pass(2);
    expect(bob.storage.bytes).toBe(10);
    return { file, goOn: goOn! as () => void };
  }

  it('also if a page has ended before the copy got its entry', async () => {
    const { file } = await cacheHalfway();
    server.statuses.set(file.key, 'gone');
    hearRow(null);
    await server.pass(20);
    expect(bob.storage.bytes).toBe(0);
  });

  it('a page that was only suspended there reports no error', async () => {
    const { goOn } = await cacheHalfway();
    hearRow(null);
    await server.pass(20);
    goOn();
    await server.pass(2);
    expect([bob.storage.bytes, bob.errors]).toEqual([0, []]);
  });

  it('if a change of its row takes it off the page', async () => {
    const file = await uploaded(10);
    const store = new FileStore(bob.room.presence.room, () => bob.files, file, 'show');
    const hide = store.subscribe(() => {});
    await server.pass(2);
    expect(bob.storage.bytes).toBe(10);
    server.statuses.delete(file.key);
    hearRow(Buffer.from('{}'));
    hide();
    await server.pass(3);
    expect(bob.storage.bytes).toBe(0);
  });
});
