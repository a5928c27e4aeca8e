/** Sends signed requests to one bucket, with a time limit and a few retries. */
import { createHash } from 'node:crypto';
import { request as requestHttp, type IncomingMessage } from 'node:http';
import { request as requestHttps } from 'node:https';
import { setTimeout as sleep } from 'node:timers/promises';
import { AwsV4Signer } from 'aws4fetch';
import { messageOf } from '@odradek/ports/errors';
import { sizeOf, storeFull } from '../chunks.ts';
import type { S3Address } from './address.ts';
import { errorCodeIn } from './xml.ts';

export interface S3Options {
  readonly address: S3Address;
  readonly credentials: {
    readonly accessKeyId: string;
    readonly secretAccessKey: string;
    readonly sessionToken?: string | undefined;
  };
  /** How long the server may be silent. Default: 15 s. */
  readonly timeoutMs?: number | undefined;
  /** The longest pause before the first retry. It doubles with each further one. Default: 200 ms. */
  readonly retryMs?: number | undefined;
}

export interface S3Request {
  readonly method: 'GET' | 'PUT' | 'DELETE';
  /** What follows the bucket's URL. */
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly chunks?: readonly Uint8Array[];
}

export interface S3Answer {
  readonly status: number;
  /** Read it to the end, leave its loop, or call `discard`. */
  readonly body: AsyncIterable<Uint8Array>;
  discard(): void;
}

const ATTEMPTS_MAX = 4;
const PASSING_CODES = ['RequestTimeout', 'OperationAborted', 'SlowDown'];
const ADVICE: Readonly<Record<string, string>> = {
  NoSuchBucket: 'create the bucket',
  AccessDenied: 'allow the key to list the bucket, and to get, put and delete its objects',
  InvalidAccessKeyId: 'check the id of the access key',
  SignatureDoesNotMatch: 'check the secret of the access key',
  ExpiredToken: 'start the server with new credentials',
  RequestTimeTooSkewed: "set this machine's clock",
  PermanentRedirect: 'check the region',
  AuthorizationHeaderMalformed: 'check the region',
};

/** The server has answered with an error. */
export class S3Refusal extends Error {
  override readonly name = 'S3Refusal';
  readonly status: number;
  readonly reason: string;

  constructor(what: string, status: number, reason: string) {
    const advice = Object.hasOwn(ADVICE, reason) ? `: ${ADVICE[reason]}` : '';
    super(`${what} has failed with ${status} ${reason}${advice}`.trim());
    this.status = status;
    this.reason = reason;
  }
}

export class S3Client {
  readonly #options: S3Options;
  /** It grows by one entry a day. */
  readonly #signingKeys = new Map<string, ArrayBuffer>();

  constructor(options: S3Options) {
    // The error about an invalid header would quote it.
    if (Object.values(options.credentials).some((text = '') => /[^ -~]/.test(text)))
      throw new RangeError('the credentials for S3 contain a line break or another odd character');
    this.#options = options;
  }

  /** `read` takes a successful answer. If it fails, the request is repeated, too. */
  async send<Result>(
    request: S3Request,
    read: (answer: S3Answer) => Result | Promise<Result>,
  ): Promise<Result> {
    const { address, retryMs = 200 } = this.#options;
    const what = `${request.method} at ${address.bucketUrl}`;
    for (let attempt = 1; ; attempt++) {
      try {
        const answer = await this.#exchange(request);
        if (answer.status < 300) return await read(answer);
        throw new S3Refusal(what, answer.status, await errorCodeIn(answer.body));
      } catch (cause) {
        if (cause instanceof S3Refusal) {
          if (isFull(cause)) throw storeFull(cause.message, cause);
          if (!mayPass(cause) || attempt === ATTEMPTS_MAX) throw cause;
        } else if (attempt === ATTEMPTS_MAX) {
          const reason = messageOf(cause) || (cause as NodeJS.ErrnoException).code;
          throw new Error(`${what} has failed: ${reason}`, { cause });
        }
      }
      await sleep(retryMs * 2 ** (attempt - 2) * (1 + Math.random()));
    }
  }

  /** Unlike `fetch`, Node's client sends the chunks without a copy, follows no redirect, and sees an upload's progress. */
  async #exchange({ method, path, headers, chunks = [] }: S3Request): Promise<S3Answer> {
    const { address, credentials, timeoutMs = 15_000 } = this.#options;
    const hash = createHash('sha256');
    for (const chunk of chunks) hash.update(chunk);
    const signed = await new AwsV4Signer({
      ...credentials,
      sessionToken: credentials.sessionToken ?? '',
      method,
      url: address.bucketUrl + path,
      headers: { ...headers, 'x-amz-content-sha256': hash.digest('hex') },
      service: 's3',
      region: address.region,
      cache: this.#signingKeys,
    }).sign();
    if (method === 'PUT') signed.headers.set('content-length', String(sizeOf(chunks)));
    const open = signed.url.protocol === 'https:' ? requestHttps : requestHttp;
    const options = { method, headers: Object.fromEntries(signed.headers), timeout: timeoutMs };
    return new Promise((resolve, reject) => {
      const request = open(signed.url, options);
      const giveUp = (): void => void request.destroy(silenceOf(timeoutMs));
      request.on('error', reject).on('timeout', giveUp);
      request.on('response', (response) => {
        request.off('timeout', giveUp);
        // A server that refuses early may never read the rest.
        response.on('close', () => request.writableFinished || request.destroy());
        resolve({
          status: response.statusCode!,
          body: bodyOf(response, timeoutMs),
          discard: () => void (response.complete ? response.resume() : response.destroy()),
        });
      });
      for (const chunk of chunks) request.write(chunk);
      request.end();
    });
  }
}

/** The time limit rests while the reader has a chunk, because a paused video is not the server's fault. */
async function* bodyOf(response: IncomingMessage, timeoutMs: number): AsyncIterable<Uint8Array> {
  const giveUp = (): void => void response.destroy(silenceOf(timeoutMs));
  let timer = setTimeout(giveUp, timeoutMs);
  try {
    for await (const chunk of response) {
      clearTimeout(timer);
      yield chunk as Uint8Array;
      timer = setTimeout(giveUp, timeoutMs);
    }
  } finally {
    clearTimeout(timer);
  }
}

const silenceOf = (ms: number): Error => new Error(`the server of S3 was silent for ${ms} ms`);

const isFull = ({ status, reason }: S3Refusal): boolean =>
  status === 507 || reason.endsWith('QuotaExceeded');

const mayPass = ({ status, reason }: S3Refusal): boolean =>
  status >= 500 || status === 408 || status === 429 || PASSING_CODES.includes(reason);
