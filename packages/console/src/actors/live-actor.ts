/**
 * Follows one state machine (actor) of a broker for an element. It draws the statechart and marks the active states. It
 * also lists the events that the actor accepts, and the latest transitions that it has observed.
 */
import { html, nothing } from 'lit';
import type { ReactiveControllerHost, TemplateResult } from 'lit';
import type { Cluster } from '@odradek/client';
import { describeActors } from '@odradek/client/actors';
import type { ActorInfo, StateShape } from '@odradek/client/actors';
import { formatClock } from '../charts/clock.ts';
import { emptyState, problem, waiting } from '../elements/notices.ts';
import { Loaded } from '../shell/loaded.ts';
import { activePaths, stateName, transitionsFrom } from './active-states.ts';
import type { Transition } from './active-states.ts';

/** Short states can be missed between two requests. The page mentions this. */
const REFRESH_MS = 200;
const CHANGES_MAX = 30;

interface Change {
  readonly atMs: number;
  readonly from: string;
  readonly to: string;
}

export interface ActorAddress {
  readonly cluster: Cluster;
  readonly nodeId: number;
  readonly kind: string;
  readonly name: string;
}

/** The element needs `actorPageStyles` and `noticeStyles`, and `StatechartElement` in its `uses`. */
export class LiveActor {
  readonly #host: ReactiveControllerHost;
  readonly #actor: Loaded<ActorInfo | 'gone'>;
  #machine: StateShape | undefined;
  #changes: readonly Change[] = [];
  /** The address of the actor to which #machine and #changes belong. */
  #loadedAddress = '';
  #highlighted: string | undefined;

  constructor(host: ReactiveControllerHost, address: () => ActorAddress) {
    this.#host = host;
    this.#actor = new Loaded(host, () => this.#load(address()), { everyMs: REFRESH_MS });
  }

  /** The name of the present state. */
  badge(): TemplateResult | typeof nothing {
    const { value } = this.#actor;
    return value === undefined || value === 'gone'
      ? nothing
      : html`<span class="badge good" role="status">${stateName(value.state)}</span>`;
  }

  /** @param action - is offered while the actor does not exist */
  content(action?: TemplateResult): TemplateResult {
    const retry = (): void => void this.#actor.refresh();
    return html`${problem(this.#actor.error, retry)} ${this.#content(action)}`;
  }

  async #load({ cluster, nodeId, kind, name }: ActorAddress): Promise<ActorInfo | 'gone'> {
    const address = [nodeId, kind, name].join('/');
    const isSame = address === this.#loadedAddress;
    if (!isSame) {
      this.#loadedAddress = address;
      this.#machine = undefined;
      this.#changes = [];
    }
    const { actors, machine } = await describeActors(cluster, nodeId, {
      kind,
      name,
      withMachine: this.#machine === undefined,
    });
    this.#machine ??= machine;
    const now = actors[0];
    if (now === undefined) return 'gone';
    const before = isSame ? this.#actor.value : undefined;
    if (before !== undefined && before !== 'gone') {
      const [from, to] = [stateName(before.state), stateName(now.state)];
      if (from !== to)
        this.#changes = [{ atMs: Date.now(), from, to }, ...this.#changes].slice(0, CHANGES_MAX);
    }
    return now;
  }

  #content(action: TemplateResult | undefined): TemplateResult | typeof nothing {
    const { value, error } = this.#actor;
    if (value === 'gone')
      return emptyState({
        heading: 'This actor does not exist',
        text: 'It has stopped, it is idle and was unloaded, or it runs on another broker. It appears here as soon as it starts.',
        ...(action && { action }),
      });
    if (value === undefined || this.#machine === undefined)
      return error === undefined ? waiting('Loading the actor…') : nothing;
    return this.#page(value, this.#machine);
  }

  #page({ state, context }: ActorInfo, machine: StateShape): TemplateResult {
    const active = activePaths(state);
    const transitions = transitionsFrom(machine, active);
    return html`<div class="two">
      <section class="panel" aria-label="Statechart">
        <odradek-statechart
          .machine=${machine}
          .active=${active}
          .transitions=${transitions}
          .highlighted=${transitions.find((transition) => keyOf(transition) === this.#highlighted)}
        ></odradek-statechart>
      </section>
      <div class="side">
        <section>
          <h2>Accepted events</h2>
          <div class="panel" tabindex="0" role="region" aria-label="Accepted events">
            <ul class="events">
              ${transitions.map((transition) => this.#transition(transition))}
            </ul>
          </div>
        </section>
        <section>
          <h2>Transitions</h2>
          <div class="panel" tabindex="0" role="log" aria-label="Transitions">
            <ul class="changes">
              ${
                this.#changes.length === 0
                  ? html`<li class="quiet-text">
                      Transitions appear here. The state is checked five times per second.
                    </li>`
                  : this.#changes.map(
                      ({ atMs, from, to }) =>
                        html`<li><time>${formatClock(atMs)}</time> ${from} → <b>${to}</b></li>`,
                    )
              }
            </ul>
          </div>
        </section>
        ${
          context === undefined
            ? nothing
            : html`<section>
                <h2>Context</h2>
                <div class="panel" tabindex="0" role="region" aria-label="Context">
                  <pre>${JSON.stringify(context, null, 2)}</pre>
                </div>
              </section>`
        }
      </div>
    </div>`;
  }

  #transition(transition: Transition): TemplateResult {
    const { event, guard, targets } = transition;
    return html`<li
      @mouseenter=${() => this.#highlight(keyOf(transition))}
      @mouseleave=${() => this.#highlight(undefined)}
    >
      <b>${event}</b
      >${guard === null ? nothing : html` <span class="quiet-text">if ${guard}</span>`}${
        targets.length === 0 ? nothing : html` → ${targets.join(', ')}`
      }
    </li>`;
  }

  #highlight(highlighted: string | undefined): void {
    this.#highlighted = highlighted;
    this.#host.requestUpdate();
  }
}

const keyOf = ({ from, event, guard, targets }: Transition): string =>
  [from, event, guard, ...targets].join(' ');
