/** The first lines of each worker of the package `odradek`. They let the worker ask its page for pieces of code. */
import { PIECE_REQUEST, type PieceAnswer, type PieceRequest } from './messages.ts';
import { PieceModules } from './piece-modules.ts';

declare function importScripts(address: string): void;

function run(text: string): void {
  const address = URL.createObjectURL(new Blob([text], { type: 'text/javascript' }));
  try {
    importScripts(address);
  } finally {
    URL.revokeObjectURL(address);
  }
}

async function fetchAndRun(piece: number): Promise<void> {
  const { port1, port2 } = new MessageChannel();
  globalThis.postMessage([PIECE_REQUEST, piece] satisfies PieceRequest, { transfer: [port2] });
  const { data } = await new Promise<MessageEvent<PieceAnswer>>((resolve) => {
    port1.onmessage = resolve;
  });
  port1.close();
  if ('error' in data) throw new Error(data.error);
  run(data.text);
}

Object.assign(globalThis, { odradekModules: new PieceModules(fetchAndRun) });
