/** Shows the live statechart of one actor of a broker. The view is the console's, and asks the broker for the state. */
import { html } from 'lit';
import type { TemplateResult } from 'lit';
import { keyed } from 'lit/directives/keyed.js';
import type { ActorAddress } from '@odradek/console/embedded-actor';
import type { Session } from '../session/session.ts';

const KINDS = [
  { kind: 'broker', title: 'Broker' },
  { kind: 'partitionReplica', title: 'Replica' },
  { kind: 'quorumMember', title: 'Quorum member' },
] as const;

export interface ActorChoice {
  readonly nodeId: number;
  readonly kind: (typeof KINDS)[number]['kind'];
}

/** `choose` gets undefined when the user closes the panel. */
export function actorPanel(
  session: Session,
  chosen: ActorChoice,
  choose: (choice: ActorChoice | undefined) => void,
): TemplateResult {
  const { nodeId } = chosen;
  return html`
    <section
      class="panel actor"
      tabindex="-1"
      aria-labelledby="actor-heading"
      @keydown=${({ key }: KeyboardEvent) => key === 'Escape' && choose(undefined)}
    >
      <div class="bar">
        <h2 id="actor-heading">Actors in worker ${nodeId}</h2>
        <div class="kinds">
          ${KINDS.map(
            ({ kind, title }) =>
              html`<button
                aria-pressed=${kind === chosen.kind}
                @click=${() => choose({ nodeId, kind })}
              >
                ${title}
              </button>`,
          )}
        </div>
        <button class="close" @click=${() => choose(undefined)}>Close</button>
      </div>
      ${statechart(session, chosen)}
    </section>
  `;
}

function statechart(session: Session, { nodeId, kind }: ActorChoice): TemplateResult {
  const { cluster, topic } = session;
  const obstacle = obstacleTo(session, nodeId);
  if (cluster === undefined || obstacle !== undefined)
    return html`<p class="status" role="status">${obstacle}</p>`;
  const name = kind === 'partitionReplica' ? `${topic}-0` : String(nodeId);
  const address: ActorAddress = { cluster, nodeId, kind, name };
  return html`${keyed(`${nodeId}/${kind}`, html`<odradek-actor .address=${address}></odradek-actor>`)}`;
}

/** Why the broker cannot be asked. Its last known state must not pass for its present one. */
function obstacleTo(session: Session, nodeId: number): string | undefined {
  const { brokers, facts, isOffline } = session.getSnapshot();
  const state = brokers.find((each) => each.nodeId === nodeId)?.state;
  if (state === 'down')
    return `Broker ${nodeId} is down: its actors have ended with their worker. Bring it back, or click another broker.`;
  if (state === 'cutOff')
    return `Broker ${nodeId} is unplugged: its actors still run, but this tab cannot ask for their state.`;
  if (isOffline && session.server === undefined)
    return 'This tab is offline, so it cannot ask the actors for their state.';
  if (state !== 'running' || facts?.alive.includes(nodeId) !== true)
    return `Waiting for broker ${nodeId} to join the cluster…`;
  return undefined;
}
