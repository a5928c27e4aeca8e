/**
 * Controls Firefox with WebDriver BiDi, a standard protocol. The tests do not use Playwright for Firefox, because
 * Playwright needs commands that are not yet available in the Firefox builds of Linux distributions.
 */
import { WebSocket } from 'ws';

interface Answer {
  readonly id?: number | null;
  readonly type: 'success' | 'error' | 'event';
  readonly result?: unknown;
  readonly message?: string;
}

interface Waiting {
  resolve(result: unknown): void;
  reject(error: Error): void;
}

export class BidiSession {
  readonly #socket: WebSocket;
  readonly #waiting = new Map<number, Waiting>();
  #count = 0;

  /** `address` is the address that the browser prints when it starts. */
  static async open(address: string): Promise<BidiSession> {
    const socket = new WebSocket(`${address}/session`);
    await new Promise((resolve, reject) => socket.on('open', resolve).on('error', reject));
    const session = new BidiSession(socket);
    await session.send('session.new', { capabilities: {} });
    return session;
  }

  private constructor(socket: WebSocket) {
    this.#socket = socket;
    socket.on('message', (data: Buffer) => this.#receive(JSON.parse(data.toString()) as Answer));
    socket.on('close', () => {
      for (const { reject } of this.#waiting.values()) reject(new Error('the browser has ended'));
      this.#waiting.clear();
    });
  }

  /** Sends a command and returns its result. */
  send(method: string, params: object = {}): Promise<unknown> {
    const id = ++this.#count;
    return new Promise((resolve, reject) => {
      const refuse = (error: Error): void => reject(new Error(`${method}: ${error.message}`));
      this.#waiting.set(id, { resolve, reject: refuse });
      this.#socket.send(JSON.stringify({ id, method, params }), (error) => error && refuse(error));
    });
  }

  #receive({ id, type, result, message }: Answer): void {
    if (typeof id !== 'number') return;
    const waiting = this.#waiting.get(id);
    this.#waiting.delete(id);
    if (type === 'success') waiting?.resolve(result);
    else waiting?.reject(new Error(message));
  }
}
