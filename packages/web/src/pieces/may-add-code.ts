/**
 * Finds out whether a worker that runs from a blob may run further blobs. A Content-Security-Policy can allow the first
 * with `worker-src` and forbid the second with `script-src`. A page cannot read its policy, so a tiny worker tries it.
 */
import { within } from '../timing.ts';

const TRIAL = `try{importScripts(URL.createObjectURL(new Blob([""],{type:"text/javascript"})));postMessage(true)}catch{postMessage(false)}`;
const TRIAL_MS_MAX = 10_000;

export const addressOfProgram = (texts: readonly string[]): string =>
  URL.createObjectURL(new Blob([...texts], { type: 'text/javascript' }));

/** Resolves with false in doubt, because a whole program works under every policy that allows the worker. */
export async function mayAddCode(): Promise<boolean> {
  const address = addressOfProgram([TRIAL]);
  let worker: Worker | undefined;
  const trial = new Promise<boolean>((resolve, reject) => {
    worker = new Worker(address);
    worker.onmessage = ({ data }: MessageEvent<boolean>) => resolve(data);
    worker.onerror = reject;
  });
  const isAllowed = await within(TRIAL_MS_MAX, trial, () => false).catch(() => false);
  worker?.terminate();
  URL.revokeObjectURL(address);
  return isAllowed;
}
