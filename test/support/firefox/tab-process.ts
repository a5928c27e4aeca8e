/** Finds the operating system process that runs a Firefox tab, so that a test can freeze the tab. */
import type { BidiSession } from './bidi-session.ts';

interface Context {
  readonly context: string;
}

interface TabProcess {
  readonly id: number;
  readonly addresses: readonly string[];
}

/** This code runs in the window of the browser itself, because only this window knows the processes of the tabs. */
const LIST_PROCESSES = `ChromeUtils.requestProcInfo().then(({ children }) => JSON.stringify(
  children.map(({ pid, windows }) => ({ id: pid, addresses: windows.map((it) => it.documentURI?.spec) }))))`;

/** Finds the process of the tab with this address. The address must differ from those of all other tabs. */
export async function processOf(session: BidiSession, address: string): Promise<number> {
  const { contexts } = (await session.send('browsingContext.getTree', {
    'moz:scope': 'chrome',
  })) as { contexts: readonly Context[] };
  const { result } = (await session.send('script.evaluate', {
    expression: LIST_PROCESSES,
    target: { context: contexts[0]!.context },
    awaitPromise: true,
  })) as { result: { value: string } };
  const processes = JSON.parse(result.value) as readonly TabProcess[];
  const found = processes.flatMap(({ id, addresses }) =>
    addresses.filter((it) => it === address).map(() => id),
  );
  if (found.length !== 1)
    throw new Error(`${found.length} tabs have the address ${address}. Give each tab its own`);
  return found[0]!;
}
