/** Polls the end of each replica's log, and puts its records into words. */
import type { ReplicaTail, SharedCluster } from '@odradek/web/shared-cluster';
import { COLUMNS } from '../board/columns.ts';
import { toPart } from '../board/parts.ts';

export interface LogLine {
  readonly offset: number;
  readonly leaderEpoch: number;
  readonly text: string;
}

export interface ReplicaLog extends Omit<ReplicaTail, 'records'> {
  readonly lines: readonly LogLine[];
}

const POLL_MS = 250;

export class ReplicaLogs {
  readonly #listeners = new Set<() => void>();
  readonly #logs = new Map<number, ReplicaLog>();

  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  };

  /** For a broker that is down, it is the log that this page has seen last. */
  of(nodeId: number): ReplicaLog | undefined {
    return this.#logs.get(nodeId);
  }

  watch(cluster: SharedCluster, topic: string): void {
    cluster.onTail((tail) => this.#take(tail));
    setInterval(() => {
      if (document.visibilityState === 'visible') cluster.askForTails(topic, 0);
    }, POLL_MS);
  }

  #take({ records, ...tail }: ReplicaTail): void {
    const lines = records.map((it) => ({
      offset: it.offset,
      leaderEpoch: it.leaderEpoch,
      text: textOf(it),
    }));
    const log = { ...tail, lines };
    if (JSON.stringify(log) === JSON.stringify(this.of(tail.nodeId))) return;
    this.#logs.set(tail.nodeId, log);
    for (const listener of [...this.#listeners]) listener();
  }
}

function textOf({ key, value }: ReplicaTail['records'][number]): string {
  if (value === null) return 'deleted';
  const decoder = new TextDecoder();
  try {
    const part = toPart({
      key: key && decoder.decode(key),
      value: JSON.parse(decoder.decode(value)),
    });
    const column = COLUMNS.find(({ id }) => id === part?.place?.column);
    if (part) return column ? `placed in ${column.title}` : `“${part.text}”`;
  } catch {
    // A record that is not JSON is described like any other that is no part of a card.
  }
  return `${value.length} bytes`;
}
