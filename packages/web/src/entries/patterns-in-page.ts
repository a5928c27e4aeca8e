/**
 * Lets the page compare subscription patterns for a worker that the package `odradek` has started. Under a strict
 * Content-Security-Policy such a worker starts with all its pieces, and re2js would add 45 KiB for a feature that few
 * pages use. The page can import it at any time. In the worker's program, this module replaces the coordinator's load-engine.ts.
 */
import type { Compare, Comparison, LoadPatternEngine } from '@odradek/broker';

export const PATTERNS_REQUEST = 'odradek: patterns';

type Question = Parameters<Compare>;
type Answer = Comparison | { readonly error: string };
type SendToPage = (message: string, ports: [MessagePort]) => void;

/** The worker's side. */
export const askPage =
  (send: SendToPage): Compare =>
  (...question) =>
    new Promise((resolve, reject) => {
      const { port1, port2 } = new MessageChannel();
      port1.onmessage = ({ data }: MessageEvent<Answer>) => {
        port1.close();
        if ('error' in data) reject(new Error(`the page cannot compare patterns: ${data.error}`));
        else resolve(data);
      };
      send(PATTERNS_REQUEST, [port2]);
      port1.postMessage(question);
    });

export const loadPatternEngine: LoadPatternEngine = async () =>
  askPage((message, transfer) => globalThis.postMessage(message, { transfer }));

/** The page's side. Returns a function that answers one request. */
export const answerWorkers = (load: LoadPatternEngine): ((port: MessagePort) => void) => {
  let compare: Compare | undefined;
  const answer = async (question: Question): Promise<Answer> => {
    try {
      compare ??= await load();
      return await compare(...question);
    } catch (error) {
      return { error: String(error) };
    }
  };
  return (port) => {
    port.onmessage = ({ data }: MessageEvent<Question>) =>
      void answer(data).then((it) => port.postMessage(it));
  };
};
