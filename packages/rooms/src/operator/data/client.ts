/** Sends the calls of the data browser to a broker or gateway that runs the app. */
import { UnsupportedApi, type Cluster } from '@odradek/client';
import {
  ErrorCode,
  inspectRoomsRequest,
  inspectRoomsResponse,
  utf8Decode,
  utf8Encode,
  type InspectRoomsRequest,
} from '@odradek/protocol';
import { controlTopicOf } from '../apps.ts';
import { BrowseError, type BrowseProblem, type RoomData } from './api.ts';

const API = { request: inspectRoomsRequest, response: inspectRoomsResponse, maxVersion: 0 };
/** A server takes only a few requests at a time, from all operators together. */
const RUNNING_MAX = 4;
const WAITING_MAX = 1000;

class DataConnection {
  readonly #cluster: Cluster;
  readonly #app: string;
  /** A connection answers in order, so a scan would delay the console's other requests on a shared one. */
  readonly #lane: string;
  readonly #waiting: (() => void)[] = [];
  #running = 0;
  /** The broker that has answered last. */
  #nodeId: number | undefined;
  #isClosed = false;

  constructor(cluster: Cluster, app: string) {
    this.#cluster = cluster;
    this.#app = app;
    this.#lane = cluster.newLane('room-data');
  }

  async send(call: keyof RoomData, fields: object): Promise<Uint8Array> {
    const body = utf8Encode(JSON.stringify(fields));
    if (this.#waiting.length >= WAITING_MAX)
      throw new BrowseError('Unavailable', 'Too many requests wait for the server.');
    if (this.#running < RUNNING_MAX) this.#running++;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
    try {
      return await this.#askAny({ controlTopic: controlTopicOf(this.#app), call, body });
    } finally {
      const next = this.#waiting.shift();
      if (next) next();
      else this.#running--;
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#cluster.closeLane(this.#lane);
  }

  async *#candidates(): AsyncGenerator<number> {
    if (this.#nodeId !== undefined) yield this.#nodeId;
    this.#nodeId = undefined;
    for (const { nodeId } of (await this.#cluster.metadata({ topics: [] })).brokers) yield nodeId;
  }

  async #askAny(request: InspectRoomsRequest): Promise<Uint8Array> {
    let failure: unknown;
    for await (const nodeId of this.#candidates()) {
      let mayHaveEdited = false;
      try {
        this.#checkOpen();
        await this.#cluster.connect(nodeId, this.#lane);
        mayHaveEdited = request.call === 'edit';
        const body = await this.#ask(nodeId, request);
        if (body !== undefined) return body;
      } catch (error) {
        if (error instanceof UnsupportedApi) continue;
        if (error instanceof BrowseError || mayHaveEdited) throw error;
        failure = error;
      }
    }
    if (failure !== undefined) throw failure;
    throw new BrowseError(
      'NoServer',
      `No server at this address runs the app "${this.#app}" with a data browser. Open the console of a broker or gateway that was started with --app, and upgrade that server if it is older than this console.`,
    );
  }

  /** Resolves with undefined if that broker does not run the app. */
  async #ask(nodeId: number, request: InspectRoomsRequest): Promise<Uint8Array | undefined> {
    this.#checkOpen();
    const { errorCode, errorMessage, problem, body } = await this.#cluster.ask(
      nodeId,
      API,
      request,
      { lane: this.#lane },
    );
    if (errorCode !== ErrorCode.NONE)
      throw new BrowseError(
        errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED ? 'NotAllowed' : 'Unavailable',
        `${errorMessage ?? `The broker has answered with error ${errorCode}`}.`,
      );
    if (problem === 'NoServer') return undefined;
    this.#nodeId = nodeId;
    if (problem !== null) throw new BrowseError(problem as BrowseProblem, errorMessage ?? problem);
    return new Uint8Array(body!);
  }

  #checkOpen(): void {
    if (this.#isClosed) throw new BrowseError('Unavailable', 'The data browser is closed.');
  }
}

/** It connects at the first call. `close` leaves the cluster open. */
export function openRoomData(cluster: Cluster, app: string): RoomData & { close(): void } {
  const connection = new DataConnection(cluster, app);
  const json =
    (call: keyof RoomData) =>
    async <Answer>(fields: object = {}): Promise<Answer> =>
      JSON.parse(utf8Decode(await connection.send(call, fields))) as Answer;
  return {
    tables: json('tables'),
    counts: json('counts'),
    relations: json('relations'),
    rows: json('rows'),
    revision: json('revision'),
    record: json('record'),
    history: json('history'),
    edit: json('edit'),
    fileBytes: (fields) => connection.send('fileBytes', fields),
    user: json('user'),
    access: json('access'),
    tryWrite: json('tryWrite'),
    close: () => connection.close(),
  };
}
