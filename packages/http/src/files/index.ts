/** Serves the routes below `PATH/files/`, which rooms/src/files/protocol.ts describes. */
import type { Clock } from '@odradek/ports';
import {
  USER_HEADER,
  type FilePlace,
  type FileVisit,
  type Identity,
  type RoomFiles,
} from '@odradek/rooms/server';
import { HttpError, decoded, type Call, type Reply } from '../call.ts';
import { serveContent } from './content.ts';
import { asHttpError } from './errors.ts';
import { serveStatus } from './status.ts';
import { Tickets, ticketIn, type Login } from './tickets.ts';
import { TUS_HEADERS, serveUpload } from './uploads.ts';

export class FileRoutes {
  readonly #files: RoomFiles;
  readonly #tickets: Tickets;

  constructor(files: RoomFiles, clock: Clock) {
    this.#files = files;
    this.#tickets = new Tickets(() => files.ticketKey(), clock);
  }

  /** `path` has the parts behind the route's name, as they were sent. */
  async serve(call: Call, route: string, path: readonly string[]): Promise<Reply> {
    try {
      if (route === 'uploads') return await this.#upload(call, placeIn(path));
      if (route === 'content') return await this.#content(call, placeIn(path));
      checkMethod(call, ['POST']);
      return await serveStatus(call, await this.#visit(call), this.#tickets);
    } catch (error) {
      throw asHttpError(error, route === 'uploads' ? TUS_HEADERS : {});
    }
  }

  async #upload(call: Call, place: FilePlace): Promise<Reply> {
    // tus has this header for clients that cannot send PATCH.
    const override = call.method === 'POST' ? call.header('x-http-method-override') : undefined;
    const method = override ?? call.method;
    checkMethod({ method }, ['HEAD', 'PATCH']);
    return serveUpload(call, method, await this.#visit(call), place);
  }

  async #content(call: Call, place: FilePlace): Promise<Reply> {
    checkMethod(call, ['GET', 'HEAD']);
    const ticket = ticketIn(call);
    const login = ticket === undefined ? undefined : await this.#tickets.open(ticket, place);
    const visit = await this.#visit(call, login);
    const reply = await serveContent(call, await visit.open(place));
    return { ...reply, isEmbeddable: login !== undefined };
  }

  async #visit(call: Call, login?: Login): Promise<FileVisit> {
    const named = call.header(USER_HEADER);
    const expected = [login?.user, named === undefined ? undefined : decoded(named, USER_HEADER)];
    const identify = async (): Promise<Identity | undefined> => {
      try {
        const found = await call.identify(login?.token);
        return expected.every((id) => id === undefined || id === found.user.id) ? found : undefined;
      } catch (error) {
        if (error instanceof HttpError && error.status === 401) return undefined;
        throw error;
      }
    };
    const visit = await this.#files.visit(identify);
    call.onOver(() => visit.end());
    return visit;
  }
}

function checkMethod({ method }: Pick<Call, 'method'>, methods: readonly string[]): void {
  const allow = methods.join(', ');
  if (!methods.includes(method)) throw new HttpError(405, `this path takes ${allow}`, { allow });
}

/** Some proxies decode the slashes in a room's name. */
const placeIn = (path: readonly string[]): FilePlace => ({
  room: decoded(path.slice(0, -1).join('/')),
  key: path.at(-1) ?? '',
});
