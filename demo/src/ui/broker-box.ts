/** Draws one worker in the picture of the cluster, with a button for each of two actors in it: broker and replica. */
import { nothing, svg } from 'lit';
import type { SVGTemplateResult } from 'lit';
import type { BrokerState } from '@odradek/web/shared-cluster';
import type { ClusterFacts } from '../session/cluster-watch.ts';
import type { ActorChoice } from './actor-panel.ts';
import type { Point } from './record-flow.ts';

export interface BrokerNode {
  readonly nodeId: number;
  readonly at: Point;
  readonly state: BrokerState;
  readonly isLeader: boolean;
}

export interface Chooser {
  readonly chosen: ActorChoice | undefined;
  readonly choose: (choice: ActorChoice) => void;
}

const STATES = { running: 'running', starting: 'starting', down: 'down', cutOff: 'unplugged' };

export function brokerBox(
  node: BrokerNode,
  facts: ClusterFacts | undefined,
  { chosen, choose }: Chooser,
): SVGTemplateResult {
  const { nodeId, at, state, isLeader } = node;
  const button = (
    kind: ActorChoice['kind'],
    y: number,
    name: string,
    text: string,
  ): SVGTemplateResult => {
    const press = (event: KeyboardEvent): void => {
      if (event.key !== 'Enter' && event.key !== ' ') return;
      event.preventDefault();
      choose({ nodeId, kind });
    };
    return svg`
      <g
        class="actor-button"
        data-actor="${nodeId}/${kind}"
        transform="translate(0 ${y})"
        role="button"
        tabindex="0"
        aria-expanded=${chosen?.nodeId === nodeId && chosen.kind === kind}
        @click=${() => choose({ nodeId, kind })}
        @keydown=${press}
      >
        <rect x="-61" y="-14" width="122" height="28" rx="7" />
        <text y="4"><tspan class="name">${name}</tspan> <tspan class="state">${text}</tspan></text>
      </g>`;
  };
  return svg`
    <g
      class="node ${state} ${isLeader ? 'leader' : ''}"
      transform="translate(${at.x} ${at.y})"
      role="group"
      aria-label="Web worker ${nodeId}"
    >
      <rect class="worker" x="-64" y="-40" width="128" height="80" rx="10" />
      <text class="caption" y="-27">Web worker ${nodeId}${state === 'down' ? ' ended' : ''}</text>
      ${button('broker', -8, `Broker ${nodeId}`, STATES[state])}
      ${button('partitionReplica', 23, 'Replica', roleOf(node, facts))}
      ${
        isLeader
          ? svg`<path class="crown" d="M-12 -43l3 -11 5 6 4 -8 4 8 5 -6 3 11z" />
              <text class="epoch" x="72" y="-4">epoch ${facts?.leaderEpoch}</text>`
          : nothing
      }
    </g>`;
}

export function roleOf(
  { nodeId, state, isLeader }: Omit<BrokerNode, 'at'>,
  facts: ClusterFacts | undefined,
): string {
  if (state === 'down') return 'down';
  if (state === 'cutOff') return 'cut off';
  if (state === 'starting' || facts === undefined || facts.replicas.length === 0) return 'waiting';
  if (isLeader) return 'leader';
  return facts.isr.includes(nodeId) ? 'in sync' : 'catching up';
}
