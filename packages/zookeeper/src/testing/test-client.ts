/** A ZooKeeper client for tests. It returns the error codes of the server instead of throwing, and collects events. */
import type { Connection } from '@odradek/ports';
import { utf8Decode, type Reader } from '@odradek/protocol';
import type { AclEntry } from '@odradek/quorum';
import { ZooKeeperClient, type ClientOptions } from '../client/zookeeper-client.ts';
import { Code, EventType, OpCode } from '../wire/codes.ts';
import { readList, readString, type JuteWriter } from '../wire/jute.ts';
import {
  readAcl,
  readMulti,
  readStat,
  writeMultiEnd,
  writeMultiHeader,
  type Stat,
} from '../wire/records.ts';
import type { TestWrite } from './test-writes.ts';

export interface Result {
  /** The name in `Code`. */
  readonly code: string;
  readonly path?: string;
  readonly value?: string | null;
  readonly stat?: Stat;
  readonly names?: readonly string[];
  readonly acl?: readonly AclEntry[];
  readonly count?: number;
  readonly results?: readonly Result[];
}

const nameIn = (table: Readonly<Record<string, number>>, value: number): string =>
  Object.keys(table).find((name) => table[name] === value) ?? String(value);

export class TestClient {
  static async connect(connection: Connection, options: ClientOptions): Promise<TestClient> {
    const events: string[] = [];
    const onEvent = (type: number, path: string): void =>
      void events.push(`${nameIn(EventType, type)} ${path}`);
    return new TestClient(
      await ZooKeeperClient.connect(connection, { ...options, onEvent }),
      events,
    );
  }

  readonly raw: ZooKeeperClient;
  /** For example "created /a". */
  readonly events: string[];
  /** The zxid in the latest response. */
  zxid = 0;

  private constructor(raw: ZooKeeperClient, events: string[]) {
    this.raw = raw;
    this.events = events;
  }

  async send(opCode: number, writeBody?: (writer: JuteWriter) => void): Promise<Result> {
    const { code, zxid, body } = await this.raw.request(opCode, writeBody);
    this.zxid = zxid;
    return code === Code.ok ? readResult(body, opCode) : { code: nameIn(Code, code) };
  }

  write({ opCode, writeBody }: TestWrite): Promise<Result> {
    return this.send(opCode, writeBody);
  }

  multi(writes: readonly TestWrite[], opCode: number = OpCode.multi): Promise<Result> {
    return this.send(opCode, (writer) => {
      for (const write of writes) {
        writeMultiHeader(writer, write.opCode, -1);
        write.writeBody(writer);
      }
      writeMultiEnd(writer);
    });
  }

  /** For requests that consist of a path and at most one further field. */
  at(request: keyof typeof OpCode, path: string, field?: boolean | number): Promise<Result> {
    return this.send(OpCode[request], (writer) => {
      writer.string(path);
      if (typeof field === 'boolean') writer.boolean(field);
      else if (field !== undefined) writer.int(field);
    });
  }

  get(path: string, isWatched = false): Promise<Result> {
    return this.at('getData', path, isWatched);
  }

  exists(path: string, isWatched = false): Promise<Result> {
    return this.at('exists', path, isWatched);
  }

  children(path: string, isWatched = false): Promise<Result> {
    return this.at('getChildren2', path, isWatched);
  }

  /** `lists` are the paths of the watches: data, missing nodes, children, persistent, recursive. */
  restoreWatches(seenZxid: number, lists: readonly (readonly string[])[]): Promise<Result> {
    return this.send(OpCode.setWatches2, (writer) => {
      writer.long(seenZxid);
      for (const paths of lists) writer.strings(paths);
    });
  }

  /** Returns and forgets the events of all writes that were completed before the call. */
  async takeEvents(): Promise<readonly string[]> {
    await this.at('sync', '/');
    return this.events.splice(0);
  }
}

function readResult(body: Reader, opCode: number): Result {
  const code = 'ok';
  switch (opCode) {
    case OpCode.error:
      return { code: nameIn(Code, body.int32()) };
    case OpCode.create2:
    case OpCode.createContainer:
    case OpCode.createTtl:
      return { code, path: readString(body), stat: readStat(body) };
    case OpCode.exists:
    case OpCode.setData:
    case OpCode.setAcl:
      return { code, stat: readStat(body) };
    case OpCode.getData: {
      const bytes = body.nullableBytes();
      return { code, value: bytes && utf8Decode(bytes), stat: readStat(body) };
    }
    case OpCode.getChildren:
    case OpCode.getEphemerals:
      return { code, names: readList(body, readString).sort() };
    case OpCode.getChildren2:
      return { code, names: readList(body, readString).sort(), stat: readStat(body) };
    case OpCode.getAcl:
      return { code, acl: readAcl(body), stat: readStat(body) };
    case OpCode.getAllChildrenNumber:
      return { code, count: body.int32() };
    case OpCode.whoAmI:
      return { code, names: readList(body, (it) => `${readString(it)}:${readString(it)}`).sort() };
    case OpCode.multi:
    case OpCode.multiRead:
      return { code, results: readMulti(body, readResult) };
    default:
      return { code };
  }
}
