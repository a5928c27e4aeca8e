/**
 * Shows one state machine (actor) of a broker. The page draws the statechart and marks the active states. The page also
 * lists the events that the actor accepts, and the latest transitions that were observed while the page was open.
 */
import { html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import { describeActors } from '@odradek/client/actors';
import type { ActorInfo, StateShape } from '@odradek/client/actors';
import { formatClock } from '../charts/clock.ts';
import { emptyState, noticeStyles, problem, waiting } from '../elements/notices.ts';
import { base } from '../look/base.ts';
import { Loaded } from '../shell/loaded.ts';
import { View } from '../shell/view.ts';
import { activePaths, stateName, transitionsFrom } from './active-states.ts';
import type { Transition } from './active-states.ts';
import { actorPageStyles } from './actor-page-styles.ts';
import { titleOfOne } from './kinds.ts';
import { StatechartElement } from './statechart.ts';

/** Short states can be missed between two requests. The page mentions this. */
const REFRESH_MS = 200;
const CHANGES_MAX = 30;

interface Change {
  readonly atMs: number;
  readonly from: string;
  readonly to: string;
}

export class ActorPageElement extends View {
  static readonly tag = 'odradek-actor-page';
  static readonly uses = [StatechartElement];
  static override styles = [base, noticeStyles, actorPageStyles];

  readonly #actor = new Loaded(this, () => this.#load(), { everyMs: REFRESH_MS });
  #machine: StateShape | undefined;
  #changes: readonly Change[] = [];
  /** The address of the actor to which #machine and #changes belong. */
  #loadedRoute = '';
  #highlighted: string | undefined;

  async #load(): Promise<ActorInfo | 'gone'> {
    const [, nodeId = '', kind = '', name = ''] = this.route.path;
    const route = this.route.path.join('/');
    const isSame = route === this.#loadedRoute;
    if (!isSame) {
      this.#loadedRoute = route;
      this.#machine = undefined;
      this.#changes = [];
    }
    const { actors, machine } = await describeActors(this.context.bus.cluster, Number(nodeId), {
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

  override render(): TemplateResult {
    const { value, error } = this.#actor;
    const [, nodeId, kind = '', name] = this.route.path;
    return html`<div class="page">
      <div class="bar">
        <h1>${name}</h1>
        ${
          value === undefined || value === 'gone'
            ? nothing
            : html`<span class="badge good" role="status">${stateName(value.state)}</span>`
        }
        <span class="grow"></span>
        <span class="quiet-text"
          >${titleOfOne(kind)} on
          <a href=${this.link(['actors'], { broker: nodeId })}>broker ${nodeId}</a></span
        >
      </div>
      ${problem(error, () => void this.#actor.refresh())} ${this.#content(value, error)}
    </div>`;
  }

  #content(
    value: ActorInfo | 'gone' | undefined,
    error: Error | undefined,
  ): TemplateResult | typeof nothing {
    if (value === 'gone')
      return emptyState({
        heading: 'This actor does not exist',
        text: 'It has stopped, it is idle and was unloaded, or it runs on another broker. It appears here as soon as it starts.',
        action: html`<a class="button" href=${this.link(['actors'])}>All actors</a>`,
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
    this.requestUpdate();
  }
}

const keyOf = ({ from, event, guard, targets }: Transition): string =>
  [from, event, guard, ...targets].join(' ');
