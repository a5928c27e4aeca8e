/** One durable actor, live: its statechart, last events, timers, promises, children and context. */
import { css, html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import type { MachineState, StoredActor } from '@odradek/actors/records';
import type { StateValue } from '@odradek/client/actors';
import { activePaths } from '../actors/active-states.ts';
import { ConfirmDeletionElement } from '../elements/confirm-deletion.ts';
import { figureList } from '../elements/figure-list.ts';
import { emptyState, problem, waiting } from '../elements/notices.ts';
import { formatCount } from '../look/figures.ts';
import { formatSeconds } from '../rooms/rooms-view.ts';
import { Loaded } from '../shell/loaded.ts';
import { KindView, durableStyles } from './kind-view.ts';
import { MachineChartElement } from './machine-chart.ts';
import { eventName, formatValue, nameOfState } from './names.ts';

const ROWS_MAX = 100;

export class DurablePageElement extends KindView {
  static readonly tag = 'odradek-durable-page';
  static readonly uses = [ConfirmDeletionElement, MachineChartElement];
  static override styles = [
    ...durableStyles,
    css`
      .two {
        --columns: minmax(0, 1.5fr) minmax(0, 1fr);
      }
      h1 a {
        text-decoration: underline;
      }
      .bar > .badge {
        white-space: normal;
      }
    `,
  ];

  #actor: StoredActor | null | undefined;
  #search: number | undefined;
  #isRemoving = false;
  readonly #charts = new Loaded(this, async () => this.operator.charts());

  get #id(): string {
    return this.route.path[3] ?? '';
  }

  protected override async follow(signal: AbortSignal): Promise<void> {
    [this.#actor, this.#search, this.#isRemoving] = [undefined, undefined, false];
    const show = (actor: StoredActor | null): void => {
      if (signal.aborted) return;
      if (actor?.state?.version !== this.#actor?.state?.version) void this.#charts.refresh();
      this.#actor = actor;
      this.renderSoon();
    };
    await this.operator.watch(this.#id, signal, show, (progress) => {
      this.#search = progress;
      this.renderSoon();
    });
  }

  override render(): TemplateResult {
    const actor = this.#actor;
    return html`<div class="page">
      <div class="bar">
        <h1><a href=${this.link(['durable', this.kind])}>${this.kind}</a> / ${this.#id}</h1>
        ${actor ? html`<span class="badge good" role="status">${nameOfState(actor.state?.snapshot.value)}</span>` : nothing}
      </div>
      ${problem(this.failure ?? this.#charts.error, this.restart)}
      ${actor ? this.#page(actor) : this.#notice()} ${this.dialog()}
      ${this.#isRemoving ? this.#removal() : nothing}
    </div>`;
  }

  #notice(): TemplateResult | typeof nothing {
    if (this.#actor === null)
      return emptyState({
        heading: 'This actor does not exist',
        text: 'It has taken no event yet, or it was removed.',
      });
    if (this.failure !== undefined) return nothing;
    if (this.#search === undefined) return waiting('Loading the actor…');
    return html`${waiting('No host has answered. Searching the stored states…')}<progress
        aria-label="Searching"
        value=${this.#search}
      ></progress>`;
  }

  #page({ state, step, recent, waiting: blocked }: StoredActor): TemplateResult {
    const { timers = [], effects = [], snapshot } = state ?? {};
    const aside = (it: { readonly isSetAside?: true | undefined }): unknown =>
      it.isSetAside &&
      html` <a class="badge bad" href=${this.link(['durable', this.kind, 'failures'])}
        >set aside</a
      >`;
    const children = Object.entries(snapshot?.children ?? {})
      .map(([id, child]) => ({ id, ...(child.snapshot as { value?: unknown; context?: unknown }) }))
      .filter(({ id }) => !effects.some(({ path }) => path.join() === id));
    return html`<div class="bar">
        ${figureList([
          ['Steps', formatCount(step)],
          ['Version', state?.version ?? '—'],
          [
            state?.finishedMs ? 'Finished' : 'Last event',
            formatSeconds(state?.finishedMs ?? recent.at(-1)?.atMs ?? -1),
          ],
        ])}
        ${[...timers, ...effects].some((it) => it.isSetAside) ? html`<button @click=${() => this.proposeRetry(this.#id)}>Retry</button>` : nothing}
        <button @click=${() => this.#showRemoval(true)}>Remove actor</button>
      </div>
      ${blocked ? html`<p class="panel">This actor waits for another host, because ${blocked.reason}.</p>` : nothing}
      <div class="two">
        <section>
          <h2>Statechart</h2>
          ${this.#chart(state)}
        </section>
        <div class="page">
          ${table('Last events', ['Event', 'Sender', 'Time'], recent.toReversed(), (it) => [html`${eventName(it.type) || '—'}${aside(it)}`, it.sender ?? '—', formatSeconds(it.atMs)])}
          ${table('Timers', ['Event', 'Due'], timers, (it) => [html`${[...it.from, eventName(it.event.type)].join(' / ')}${aside(it)}`, formatSeconds(it.dueMs)])}
          ${table('Running promises', ['Id', 'Since step', 'Attempts', 'Next attempt', 'Last error'], effects, (it) => [html`${it.path.join(' / ')}${aside(it)}`, it.step, it.attempts ?? '—', it.retryMs ? formatSeconds(it.retryMs) : '—', it.error ?? '—'])}
          ${table('Children', ['Id', 'State', 'Context'], children, (it) => [it.id, it.value === undefined ? '—' : nameOfState(it.value), html`<span class="mono">${formatValue(it.context).slice(0, 500)}</span>`])}
          ${
            snapshot?.context === undefined
              ? nothing
              : html`<section>
                  <h2>Context</h2>
                  <pre class="panel mono" tabindex="0" role="region" aria-label="Context">
${formatValue(snapshot.context)}</pre>
                </section>`
          }
        </div>
      </div>`;
  }

  #chart(state: MachineState | null): TemplateResult | typeof nothing {
    const charts = this.#charts.value;
    if (charts === undefined) return nothing;
    const chart = charts.find(({ version }) => state === null || version === state.version);
    if (chart === undefined)
      return html`<p class="hint">No host has stored the chart of this version.</p>`;
    const active = state === null ? [] : activePaths(state.snapshot.value as StateValue);
    return html`<div class="panel">
      <odradek-machine-chart .machine=${chart.root} .active=${active}></odradek-machine-chart>
    </div>`;
  }

  #removal(): TemplateResult {
    const id = this.#id;
    return html`<odradek-confirm-deletion
      .verb=${'Remove'}
      .what=${'actor'}
      .name=${id}
      .consequence=${'this deletes its state and timers, and aborts its promises. A later event creates a new actor.'}
      .deletion=${async () => this.report(await this.operator.command(id, 'remove'), `Removed ${id}.`)}
      @closed=${() => this.#showRemoval(false)}
    ></odradek-confirm-deletion>`;
  }

  #showRemoval(isRemoving: boolean): void {
    this.#isRemoving = isRemoving;
    this.requestUpdate();
  }
}

function table<T>(
  title: string,
  heads: readonly string[],
  items: readonly T[],
  cellsOf: (item: T) => readonly unknown[],
): TemplateResult | typeof nothing {
  if (items.length === 0) return nothing;
  return html`<section>
    <h2>${title}</h2>
    <div class="panel" tabindex="0" role="region" aria-label=${title}>
      <table>
        <thead>
          <tr>
            ${heads.map((head) => html`<th>${head}</th>`)}
          </tr>
        </thead>
        <tbody>
          ${items.slice(0, ROWS_MAX).map(
            (item) =>
              html`<tr>
                ${cellsOf(item).map((cell) => html`<td class="text">${cell}</td>`)}
              </tr>`,
          )}
        </tbody>
      </table>
    </div>
    ${items.length > ROWS_MAX ? html`<p class="hint">And ${formatCount(items.length - ROWS_MAX)} more.</p>` : nothing}
  </section>`;
}
