/**
 * A custom element that draws the demo's cluster. The demo stores a board of cards in one partition. The picture shows
 * the open browser tabs, the tab and the workers in which the brokers run, and the records that are being replicated.
 * It also marks the partition's leader and the followers that are in sync.
 */
import { html, nothing, svg } from 'lit';
import type { SVGTemplateResult, TemplateResult } from 'lit';
import type { ClusterFacts } from '../session/cluster-watch.ts';
import type { Session, SessionSnapshot } from '../session/session.ts';
import type { ActorChoice } from './actor-panel.ts';
import { brokerBox } from './broker-box.ts';
import type { BrokerNode } from './broker-box.ts';
import { leaderOf } from './cluster-controls.ts';
import { LightElement } from './light-element.ts';
import type { Observable } from './light-element.ts';
import { flow } from './record-flow.ts';
import type { Point } from './record-flow.ts';

const WIDTH = 400;
const PEOPLE_Y = 22;
const PEOPLE_SHOWN = 5;
const LEADER: Point = { x: 200, y: 116 };
const LEFT: Point = { x: 69, y: 214 };
const MIDDLE: Point = { x: 200, y: 214 };
const RIGHT: Point = { x: 331, y: 214 };
const SERVER_Y = 322;

export class ClusterPicture extends LightElement {
  static override properties = { chosen: { attribute: false } };
  declare session: Session;
  declare chosen: ActorChoice | undefined;
  declare choose: (choice: ActorChoice) => void;
  readonly #shown = new Set<string>();
  #hasShownAny = false;

  protected override observed(): readonly Observable[] {
    return [this.session, this.session.activities];
  }

  protected override render(): TemplateResult {
    const snapshot = this.session.getSnapshot();
    const { facts, serverFacts, people, isOffline, bus, host } = snapshot;
    const { server } = this.session;
    const brokers = brokersOf(snapshot);
    const leader = brokers.find(({ isLeader }) => isLeader);
    const tabs = this.#tabs();
    const height = server === undefined ? 262 : 360;
    const isCut = isOffline && server === undefined;
    return html`
      <svg
        class="cluster"
        viewBox="0 0 ${WIDTH} ${height}"
        role="group"
        aria-label="The cluster in this browser"
      >
        <g class="host ${this.session.hueOf(host?.id ?? '')}">
          <rect x="1" y="52" width=${WIDTH - 2} height="208" rx="13" />
          ${
            host &&
            svg`<text class="name" x="12" y="86">${host.id === this.session.id ? 'This tab' : `${short(host.name)}’s tab`}</text>
              <text class="state" x="12" y="102">runs the workers</text>`
          }
        </g>
        ${leader ? nothing : svg`<text class="vacancy" x=${LEADER.x} y=${LEADER.y + 14}>${vacancyOf(snapshot)}</text>`}
        ${
          leader &&
          tabs.map(({ at, id }) =>
            line(at, leader.at, isCut && id === this.session.id ? 'way cut' : 'way'),
          )
        }
        ${
          leader &&
          brokers
            .filter((each) => each !== leader)
            .map((each) => line(leader.at, each.at, linkOf(each, facts)))
        }
        ${server === undefined ? nothing : this.#server(leader?.at ?? LEADER, serverFacts, bus?.outbox?.pending ?? 0)}
        <g class="records"></g>
        ${tabs.map(({ id, at, name }) =>
          tab(
            at,
            name,
            `${this.session.hueOf(id)} ${id === host?.id ? 'hosting' : ''} ${id === this.session.id ? 'own' : ''}`,
          ),
        )}
        ${brokers.map((each) => brokerBox(each, facts, this))}
        ${
          people.length >= PEOPLE_SHOWN
            ? svg`<text class="more" x=${WIDTH - 10} y="68">and ${people.length + 1 - PEOPLE_SHOWN} more</text>`
            : nothing
        }
      </svg>
    `;
  }

  protected override updated(): void {
    const fresh = this.session.activities
      .getSnapshot()
      .filter(({ id, state }) => state === 'replicated' && !this.#shown.has(id));
    for (const { id } of fresh) this.#shown.add(id);
    // The first replicated changes are usually older than this page. They are not animated.
    if (!this.#hasShownAny) this.#hasShownAny = fresh.length > 0;
    else for (const { author } of fresh.slice(0, 5)) this.#fly(author);
  }

  #fly(author: string): void {
    const snapshot = this.session.getSnapshot();
    const { facts } = snapshot;
    const brokers = brokersOf(snapshot);
    const leader = brokers.find(({ isLeader }) => isLeader);
    const layer = this.querySelector<SVGGElement>('.records');
    if (leader === undefined || layer === null) return;
    const from = this.#tabs().find(({ id }) => id === author)?.at;
    const followers = brokers.filter(
      (each) => each !== leader && facts!.isr.includes(each.nodeId) && each.state === 'running',
    );
    for (const { at } of followers) flow(layer, from ? [from, leader.at, at] : [leader.at, at]);
    if (this.session.server !== undefined && !snapshot.isOffline)
      flow(layer, [...(from ? [from] : []), leader.at, { x: WIDTH / 2, y: SERVER_Y }]);
  }

  /** This page is the first in the list. */
  #tabs(): readonly { readonly id: string; readonly name: string; readonly at: Point }[] {
    const { people, name } = this.session.getSnapshot();
    const all = [{ id: this.session.id, name }, ...people].slice(0, PEOPLE_SHOWN);
    const gap = WIDTH / all.length;
    return all.map((each, index) => ({ ...each, at: { x: gap * (index + 0.5), y: PEOPLE_Y } }));
  }

  #server(from: Point, facts: ClusterFacts | undefined, pending: number): SVGTemplateResult {
    const to = { x: WIDTH / 2, y: SERVER_Y };
    const nodes = facts?.replicas.length ? facts.replicas : (facts?.alive ?? []);
    const state =
      facts === undefined
        ? 'not reachable'
        : nodes
            .map(
              (id) =>
                `${id}${id === facts.leaderId ? ' (leader)' : facts.isr.includes(id) ? '' : ' (behind)'}`,
            )
            .join(' · ');
    return svg`
      ${line(from, to, facts === undefined ? 'link cut' : 'link')}
      <g class="node server ${facts === undefined ? 'down' : ''}" transform="translate(${to.x} ${to.y})">
        <rect x="-130" y="-26" width="260" height="52" rx="10" />
        <text class="name" y="-4">Server ${this.session.server!.split(',')[0]}</text>
        <text class="state" y="14">${nodes.length > 0 ? `${nodes.length === 1 ? 'broker' : 'brokers'} ${state}` : state}</text>
      </g>
      ${
        pending > 0
          ? svg`<g class="waiting" transform="translate(${to.x + 92} ${SERVER_Y - 46})">
              <rect x="-58" y="-12" width="116" height="22" rx="11" /><text y="4">${pending} in the outbox</text>
            </g>`
          : nothing
      }
    `;
  }
}

/** The leader is drawn above the others. Brokers that are not known yet are drawn where they will appear. */
function brokersOf(snapshot: SessionSnapshot): readonly BrokerNode[] {
  const known = snapshot.brokers.length > 0 ? snapshot.brokers : STARTING;
  const leaderId = leaderOf(snapshot);
  const places = leaderId === undefined ? [LEFT, MIDDLE, RIGHT] : [LEFT, RIGHT];
  return known.slice(0, STARTING.length).map(({ nodeId, state }) => {
    const isLeader = nodeId === leaderId;
    return { nodeId, state, isLeader, at: isLeader ? LEADER : places.shift()! };
  });
}

const STARTING = [1, 2, 3].map((nodeId) => ({ nodeId, state: 'starting' as const }));

const line = (from: Point, to: Point, kind: string): SVGTemplateResult =>
  svg`<line class=${kind} x1=${from.x} y1=${from.y} x2=${to.x} y2=${to.y} />`;

function linkOf({ nodeId, state }: BrokerNode, facts: ClusterFacts | undefined): string {
  if (state === 'down' || state === 'cutOff') return 'link cut';
  return facts?.isr.includes(nodeId) ? 'link synced' : 'link behind';
}

const tab = ({ x, y }: Point, name: string, kind: string): SVGTemplateResult => svg`
  <g class="tab ${kind}" transform="translate(${x} ${y})">
    <rect x="-34" y="-18" width="68" height="36" rx="6" />
    <path d="M-34 -8h68" />
    <text y="8">${kind.endsWith('own') ? 'this tab' : short(name)}</text>
  </g>`;

const short = (name: string): string => (name.length > 9 ? `${name.slice(0, 8)}…` : name);

/** What the picture says in the place of a missing leader. */
function vacancyOf({ brokers, facts }: SessionSnapshot): string {
  if (brokers.filter(({ state }) => state === 'down' || state === 'cutOff').length > 1)
    return 'No majority, so no leader';
  return facts === undefined || facts.replicas.length === 0 ? 'Starting…' : 'Electing a leader…';
}
