/**
 * The server of the application in promise.test.ts: one broker with logins, which browsers reach through a proxy. A test
 * can back it up, restore it, and let days pass on it.
 *
 * Everybody shares the compacted topics in `TABLES`. Each user also has a topic that nobody else may read or write.
 */
import { cp, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { connect, readTopic, type Bus } from '@odradek/client';
import { createAcls, type Acl } from '@odradek/client/acls';
import { createClientHost } from '@odradek/node';
import { utf8Decode } from '@odradek/protocol';
import { SignJWT, exportJWK, generateKeyPair, type CryptoKey } from 'jose';
import { adjustableClock } from '../page/clocks.ts';
import { BrokerProcess, type BrokerProcessOptions } from '../support/broker-process.ts';
import { CuttingProxy } from '../support/cutting-proxy.ts';
import { freePort } from '../support/free-port.ts';
import { temporaryFolder, type TemporaryFolder } from '../support/temporary-folder.ts';

export const USERS = ['ada', 'bob'] as const;
export type User = (typeof USERS)[number];
/** Version 1 of the application knows only the first. */
export const TABLES = ['rows', 'tags'] as const;
export type Table = (typeof TABLES)[number];

export const DAY_MS = 86_400_000;
export const TOMBSTONES_MS = DAY_MS;
/** Longer than all the days that a test lets pass. */
export const RETENTION_MS = 300 * DAY_MS;

export const topicOf = (user: User): string => `orders.${user}`;

export interface StoredRecord {
  readonly key: string | null;
  readonly value: unknown;
}

interface Parts {
  readonly folder: TemporaryFolder;
  readonly clock: Awaited<ReturnType<typeof adjustableClock>>;
  readonly options: BrokerProcessOptions;
  readonly key: CryptoKey;
}

export class Server implements AsyncDisposable {
  readonly link: CuttingProxy;
  /** How far the true time is ahead of this machine's. */
  aheadMs = 0;
  readonly #parts: Parts;
  #broker!: BrokerProcess;

  static async start(): Promise<Server> {
    const folder = await temporaryFolder();
    const { publicKey, privateKey: key } = await generateKeyPair('ES256');
    const jwks = join(folder.path, 'jwks.json');
    await writeFile(
      jwks,
      JSON.stringify({ keys: [{ ...(await exportJWK(publicKey)), kid: '1' }] }),
    );
    const [port, httpPort] = [await freePort(), await freePort()];
    const link = await CuttingProxy.to({ host: '127.0.0.1', port: httpPort });
    const clock = await adjustableClock(folder.path);
    const config = {
      listeners: `PLAINTEXT://127.0.0.1:${port},SASL_WS://127.0.0.1:${httpPort}`,
      'advertised.listeners': `PLAINTEXT://127.0.0.1:${port},SASL_WS://127.0.0.1:${link.port}`,
      'sasl.enabled.mechanisms': 'OAUTHBEARER',
      'sasl.oauthbearer.jwks.endpoint.url': pathToFileURL(jwks).href,
      'sasl.oauthbearer.expected.audience': 'odradek',
      'super.users': 'User:ANONYMOUS',
      'log.cleaner.backoff.ms': '100',
      'log.retention.check.interval.ms': '100',
    };
    const dataDirectory = join(folder.path, 'data');
    const options = { dataDirectory, port, httpPort, config, nodeFlags: [clock.flag] };
    const server = new Server(link, { folder, clock, options, key });
    server.#broker = await BrokerProcess.start(options);
    await server.#createTopics();
    return server;
  }

  private constructor(link: CuttingProxy, parts: Parts) {
    this.link = link;
    this.#parts = parts;
  }

  tokenOf(user: User): Promise<string> {
    const nowS = Math.floor((Date.now() + this.aheadMs) / 1000);
    return new SignJWT({ sub: user, aud: 'odradek' })
      .setProtectedHeader({ alg: 'ES256', kid: '1' })
      .setIssuedAt(nowS)
      .setExpirationTime(nowS + 3_600)
      .sign(this.#parts.key);
  }

  /** Writes as a new program on the server does, with a producer id of its own. */
  async write(topic: string, records: readonly StoredRecord[]): Promise<void> {
    await using bus = await this.#connect();
    const timestampMs = Date.now() + this.aheadMs;
    for (const record of records) await bus.send(topic, { ...record, timestampMs });
  }

  async read(topic: string): Promise<readonly StoredRecord[]> {
    await using bus = await this.#connect();
    const found: StoredRecord[] = [];
    const range = { from: { at: 'earliest' }, until: { at: 'latest' } } as const;
    for await (const records of readTopic(bus.cluster, { topic, ...range }))
      for (const { key, value } of records)
        found.push({ key: key && utf8Decode(key), value: value && JSON.parse(utf8Decode(value)) });
    return found;
  }

  /** Copies the folder of the stopped broker. Returns a function that puts the copy back. */
  async backUp(): Promise<() => Promise<void>> {
    const { options, folder } = this.#parts;
    const backup = join(folder.path, 'backup');
    const replace = (from: string, to: string) => async (): Promise<void> => {
      await rm(to, { recursive: true, force: true });
      await cp(from, to, { recursive: true });
    };
    await this.#whileStopped(replace(options.dataDirectory, backup));
    return () => this.#whileStopped(replace(backup, options.dataDirectory));
  }

  pass(ms: number): Promise<void> {
    this.aheadMs += ms;
    return this.#whileStopped(() => this.#parts.clock.set(this.aheadMs));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#broker.kill();
    await this.link[Symbol.asyncDispose]();
    await this.#parts.folder[Symbol.asyncDispose]();
  }

  async #whileStopped(work: () => Promise<void>): Promise<void> {
    await this.#broker.kill('SIGTERM');
    await work();
    this.#broker = await BrokerProcess.start(this.#parts.options);
  }

  #connect(): Promise<Bus> {
    return connect({ host: createClientHost(), brokers: `127.0.0.1:${this.#parts.options.port}` });
  }

  async #createTopics(): Promise<void> {
    await using bus = await this.#connect();
    const compacted = {
      'cleanup.policy': 'compact',
      'delete.retention.ms': String(TOMBSTONES_MS),
      'min.cleanable.dirty.ratio': '0',
      'segment.ms': '500',
    };
    const expiring = { 'retention.ms': String(RETENTION_MS), 'segment.ms': '500' };
    await bus.admin.createTopics([
      ...TABLES.map((name) => ({ name, partitions: 1, configs: compacted })),
      ...USERS.map((user) => ({ name: topicOf(user), partitions: 1, configs: expiring })),
    ]);
    await createAcls(
      bus.cluster,
      USERS.flatMap((user) => [...TABLES, topicOf(user)].flatMap((topic) => rightsOn(topic, user))),
    );
  }
}

const rightsOn = (resourceName: string, user: User): readonly Acl[] =>
  (['READ', 'WRITE'] as const).map((operation) => ({
    resourceType: 'TOPIC',
    resourceName,
    patternType: 'LITERAL',
    principal: `User:${user}`,
    host: '*',
    operation,
    permission: 'ALLOW',
  }));
