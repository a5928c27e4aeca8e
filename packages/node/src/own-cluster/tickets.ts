/**
 * Without TLS, a broker proves with a ticket that a connection is its own. A ticket is a random text, good for one connection.
 * The broker that gets it redeems it at an address that it knows to be the sender's.
 */
import { get, type IncomingMessage } from 'node:http';
import { text as readText } from 'node:stream/consumers';
import { ENTRANCES } from '@odradek/broker/entrances';
import type { Clock, Endpoint, Random } from '@odradek/ports';
import { text, type HttpReply, type HttpRequest } from '../http.ts';

const TICKET_BYTES = 16;
const TICKET_MS = 30_000;
const REDEEM_TIMEOUT_MS = 10_000;
/** Tickets that are issued, and tickets that are being redeemed. */
const TICKETS_MAX = 1_000;
const ANSWER_BYTES_MAX = 64 * 1024;
/** Release 0.3.0 and earlier ones answer a request without a ticket with another status. */
const NO_TICKET_STATUS = 400;

interface Answer {
  readonly status: number;
  readonly body: string;
}

export const isTicket = (ticket: string | null): ticket is string =>
  /^[\da-f]{32}$/.test(ticket ?? '');

export class Tickets {
  readonly #clock: Clock;
  readonly #random: Random;
  /** In the order in which they were issued. */
  readonly #issued = new Map<string, { readonly body: string; readonly endMs: number }>();
  #asking = 0;

  constructor(clock: Clock, random: Random) {
    this.#clock = clock;
    this.#random = random;
  }

  /** Whoever redeems the ticket gets `subject`. */
  issue(subject: object): string {
    const nowMs = this.#clock.monotonicMs();
    for (const [old, { endMs }] of this.#issued) {
      if (endMs >= nowMs && this.#issued.size < TICKETS_MAX) break;
      this.#issued.delete(old);
    }
    const ticket = Buffer.from(this.#random.bytes(TICKET_BYTES)).toString('hex');
    this.#issued.set(ticket, { body: JSON.stringify(subject), endMs: nowMs + TICKET_MS });
    return ticket;
  }

  /** Answers another broker's `redeemAt`. */
  confirm({ query }: HttpRequest): HttpReply {
    const ticket = query.get('ticket');
    if (ticket === null) return text(NO_TICKET_STATUS, 'the request has no ticket');
    const issued = this.#issued.get(ticket);
    this.#issued.delete(ticket);
    return issued === undefined || issued.endMs < this.#clock.monotonicMs()
      ? text(404, 'this broker has not issued the ticket')
      : { status: 200, contentType: 'application/json', body: issued.body };
  }

  /** Resolves with the ticket's subject. */
  async redeemAt(issuer: Endpoint, ticket: string): Promise<unknown> {
    const { status, body } = await this.#ask(issuer, `?ticket=${ticket}`);
    if (status !== 200) throw new Error(`${issuer.host}:${issuer.port} answers: ${body}`);
    return JSON.parse(body);
  }

  /** Whether a broker of an earlier release answers there. Those join a cluster without a ticket. */
  async isEarlierReleaseAt(broker: Endpoint): Promise<boolean> {
    const { status } = await this.#ask(broker, '');
    return status > NO_TICKET_STATUS && status < 500;
  }

  #ask({ host, port }: Endpoint, query: string): Promise<Answer> {
    if (this.#asking >= TICKETS_MAX)
      return Promise.reject(new Error('too many tickets are being checked'));
    this.#asking += 1;
    return new Promise<Answer>((resolve, reject) => {
      const path = ENTRANCES.peerTicket.paths[0] + query;
      const signal = AbortSignal.timeout(REDEEM_TIMEOUT_MS);
      get({ host, port, path, signal, agent: false }, (response) =>
        readAnswer(response).then(resolve, reject),
      ).on('error', reject);
    }).finally(() => (this.#asking -= 1));
  }
}

async function readAnswer(response: IncomingMessage): Promise<Answer> {
  const status = response.statusCode!;
  // Node reads no more of a body than its Content-Length says.
  if (Number(response.headers['content-length']) <= ANSWER_BYTES_MAX)
    return { status, body: await readText(response) };
  response.destroy();
  return { status, body: `(it has no length, or over ${ANSWER_BYTES_MAX} bytes)` };
}
