/** The requests of one user for files. They enter a server where its handler of HTTP does. */
import { fileKeyOf } from '@odradek/rooms/files/identity';
import type { RoomServer } from '@odradek/rooms/server';
import type { RoomsWorld } from '@odradek/simulator/testing/rooms';
import type { File } from './model.ts';

type Visit = Awaited<ReturnType<NonNullable<RoomServer['files']>['visit']>>;
type Named = Pick<File, 'room' | 'ref'>;

const POLL_MS = 500;

const placeOf = ({ room, ref }: Named) => ({ room, key: fileKeyOf(ref) });

export async function* bodyOf(bytes: Uint8Array): AsyncIterable<Uint8Array> {
  yield new Uint8Array(bytes);
}

/** The `problem` of a `FileError`. It throws any other error. */
export function problemOf(error: unknown): string {
  const { problem } = error as { problem?: string };
  if (problem === undefined) throw error;
  return problem;
}

export class Requests {
  readonly #world: RoomsWorld;
  readonly #user: string;
  readonly #server: number;

  constructor(world: RoomsWorld, user: string, server: number) {
    this.#world = world;
    this.#user = user;
    this.#server = server;
  }

  /** Rejects if the server dies. */
  async visit<T>(work: (visit: Visit) => Promise<T>): Promise<T> {
    const { app, server, process, isReady } = this.#world.servers[this.#server]!;
    if (!isReady) throw new Error('the server is down');
    const login = { token: this.#user, claims: undefined };
    const identify = async () => ({ user: (await app.authenticate({} as never, login))! });
    const answer = server!.files!.visit(identify).then((it) => work(it).finally(() => it.end()));
    const answered = answer.then(() => true);
    while (!(await Promise.race([answered, this.#world.scheduler.sleep(POLL_MS)])))
      if (!process!.isAlive) throw new Error('the server has died');
    return answer;
  }

  statuses(files: readonly Named[]): Promise<readonly string[]> {
    return this.visit((it) => it.status({ files: files.map(placeOf) }));
  }

  async offset(file: Named): Promise<number> {
    return (await this.visit((it) => it.uploadOf(placeOf(file)))).offset;
  }

  /** Resolves with the new offset. */
  async append(file: Named, offset: number, body: AsyncIterable<Uint8Array>): Promise<number> {
    return (await this.visit((it) => it.append(placeOf(file), offset, body))).offset;
  }

  download(file: Named, start = 0): Promise<Buffer> {
    return this.visit(async (it) => {
      const ready = await it.open(placeOf(file));
      const chunks: Uint8Array[] = [];
      for await (const chunk of await ready.read({ start, end: file.ref.size })) chunks.push(chunk);
      return Buffer.concat(chunks);
    });
  }
}
