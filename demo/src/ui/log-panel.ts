/** Shows the logs of the three replicas side by side. Each line stands for one offset, so a replica that is behind has empty lines. */
import { html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import type { SharedBrokerState } from '@odradek/web/shared-cluster';
import { STORAGES } from '../session/board-place.ts';
import type { ReplicaLog } from '../session/replica-logs.ts';
import type { Session } from '../session/session.ts';
import { roleOf } from './broker-box.ts';
import { leaderOf } from './cluster-controls.ts';
import { LightElement, type Observable } from './light-element.ts';

const LINES = 6;

export class LogPanel extends LightElement {
  declare session: Session;

  protected override observed(): readonly Observable[] {
    return [this.session, this.session.logs];
  }

  protected override render(): TemplateResult {
    const { brokers, storage } = this.session.getSnapshot();
    const ends = brokers.map(({ nodeId }) => this.session.logs.of(nodeId)?.endOffset ?? 0);
    return html`<section class="panel logs">
      <div class="bar">
        <h2>The replicas’ logs${storage && `, in ${STORAGES[storage]}`}</h2>
        <nav aria-label="Storage">
          <span>Each storage has its own ${this.session.server ? 'outbox' : 'board'}:</span>
          ${Object.entries(STORAGES).map(
            ([kind, title]) =>
              html`<a class="button" href=${addressWith(kind)} aria-current=${kind === storage}
                >${title}</a
              >`,
          )}
        </nav>
      </div>
      <p class="idea">
        The next record gets the <em>end offset</em>. All in-sync replicas have the records below
        the <em>high watermark</em>.
      </p>
      <div class="replicas">${brokers.map((it) => this.#replica(it, Math.max(...ends)))}</div>
    </section>`;
  }

  #replica({ nodeId, state }: SharedBrokerState, furthestEnd: number): TemplateResult {
    const snapshot = this.session.getSnapshot();
    const log = this.session.logs.of(nodeId);
    const role = roleOf({ nodeId, state, isLeader: nodeId === leaderOf(snapshot) }, snapshot.facts);
    const lag = furthestEnd - (log?.endOffset ?? furthestEnd);
    return html`<div class="replica ${state}" role="group" aria-label="Log of broker ${nodeId}">
      <h3>Broker ${nodeId} <span>${role}${lag > 0 ? `, ${lag} behind` : nothing}</span></h3>
      <p>
        end offset <b class="end">${log?.endOffset ?? '?'}</b>, high watermark
        <b class="watermark">${log?.highWatermark ?? '?'}</b>
      </p>
      <ol>
        ${log && linesOf(log, furthestEnd)}
      </ol>
      <p class="location">${log?.location}</p>
    </div>`;
  }
}

function linesOf(log: ReplicaLog, furthestEnd: number): TemplateResult[] {
  // A replica that is far behind still shows its last two records.
  const end = Math.min(furthestEnd, log.endOffset + LINES - 2);
  const first = Math.max(0, end - LINES);
  return Array.from({ length: end - first }, (_, at) => lineAt(log, first + at));
}

function lineAt(log: ReplicaLog, offset: number): TemplateResult {
  const line = log.lines.find((it) => it.offset === offset);
  if (line === undefined)
    return html`<li class="absent">
      <b>${offset}</b> <span>${offset < log.endOffset ? 'not shown' : 'not copied yet'}</span>
    </li>`;
  const isCommitted = offset < log.highWatermark;
  return html`<li class=${isCommitted ? 'committed' : 'uncommitted'}>
    <b>${offset}</b> <span>${line.text}</span>
    <small>${isCommitted ? `epoch ${line.leaderEpoch}` : 'not committed'}</small>
  </li>`;
}

function addressWith(storage: string): string {
  const query = new URLSearchParams(location.search);
  query.set('storage', storage);
  return `?${query}`;
}
