/** Counts the actors of a kind by state, and lists those of one state. */
import { css, html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import { Census, type Combination, type Listed } from '@odradek/actors/operator';
import type { Bus } from '@odradek/client';
import type { StateValue } from '@odradek/client/actors';
import { activePaths } from '../actors/active-states.ts';
import { figureList } from '../elements/figure-list.ts';
import { emptyState, problem } from '../elements/notices.ts';
import { formatCount } from '../look/figures.ts';
import { EventLoopYield } from '../messages/event-loop-yield.ts';
import { formatSeconds } from '../rooms/rooms-view.ts';
import { formatRoute } from '../routing/route.ts';
import { Loaded } from '../shell/loaded.ts';
import { KindView, durableStyles } from './kind-view.ts';
import { allStates } from './machine-chart.ts';
import { eventName, nameOfState } from './names.ts';

const [ROWS_MIN, ROWS_MAX] = [50, 800];
const KEEP_MS = 600_000;
const NEEDS_RETRY = '(needs a retry)';
const WAITS = '(waits for another host)';

/** So the way back from an actor needs no new count. */
const kept = new WeakMap<Bus, { readonly census: Census; readonly untilMs: number }>();

const groupsOf = ({ value, needsRetry, isWaiting }: Combination): readonly string[] => [
  '',
  ...(value === null ? ['(not started)'] : activePaths(value as StateValue)),
  ...(needsRetry ? [NEEDS_RETRY] : []),
  ...(isWaiting ? [WAITS] : []),
];

export class KindPageElement extends KindView {
  static readonly tag = 'odradek-kind-page';
  static override styles = [
    ...durableStyles,
    css`
      .two {
        --columns: minmax(0, 1fr) minmax(0, 2.6fr);
      }
      .states a {
        display: flex;
        justify-content: space-between;
        gap: 12px;
        padding: 6px 12px;
      }
      .states a[aria-current] {
        background: var(--accent-soft);
        font-weight: 600;
      }
      .states i {
        display: inline-block;
        width: 16px;
      }
      @media (max-width: 600px) {
        .wide {
          display: none;
        }
      }
    `,
  ];

  #census: Census | undefined;
  #rows = ROWS_MIN;
  /** What the list was made for, and whether a record has arrived since. */
  #listed: string | undefined;
  #isStale = false;
  readonly #charts = new Loaded(this, async () => this.operator.charts());
  readonly #list = new Loaded(this, () => this.#load(), { everyMs: 1000 });

  get #state(): string {
    return this.route.query['state'] ?? '';
  }

  protected override async follow(signal: AbortSignal): Promise<void> {
    const { bus } = this.context;
    const last = kept.get(bus);
    const isFresh = last?.census.kind === this.kind && last.untilMs > Date.now();
    const census = isFresh ? last.census : new Census(bus.cluster, this.kind);
    if (this.#census !== undefined) this.#charts.restart();
    this.#census = census;
    this.#listed = undefined;
    kept.delete(bus);
    const keep = (): unknown =>
      this.failure ?? kept.set(bus, { census, untilMs: Date.now() + KEEP_MS });
    signal.addEventListener('abort', keep);
    const pause = new EventLoopYield();
    let hasRows = false;
    for await (const _ of census.follow(signal)) {
      this.#isStale = true;
      if (!hasRows && (hasRows = census.total > 0)) void this.#list.refresh();
      this.renderSoon();
      await pause.due();
    }
  }

  override willUpdate(): void {
    super.willUpdate();
    if (this.#listed !== `${this.#rows} ${this.#state}`) this.#list.restart();
  }

  async #load(): Promise<readonly Listed[] | undefined> {
    const state = this.#state;
    const query = `${this.#rows} ${state}`;
    const { value, error } = this.#list;
    if (value && !error && this.#listed === query && !this.#isStale) return value;
    [this.#listed, this.#isStale] = [query, false];
    return this.#census?.list((it) => groupsOf(it).includes(state), this.#rows);
  }

  override render(): TemplateResult {
    const { total = 0, progress = 0, skipped = 0, combinations = [] } = this.#census ?? {};
    const [chart] = this.#charts.value ?? [];
    const paths = chart ? allStates(chart.root).filter(({ type }) => type !== 'history') : [];
    const counts = new Map([['', 0], ...paths.map(({ path }) => [path, 0] as const)]);
    for (const it of combinations)
      if (it.count > 0)
        for (const path of groupsOf(it)) counts.set(path, (counts.get(path) ?? 0) + it.count);
    const known = new Set(paths.map(({ path }) => path));
    return html`<div class="page">
      ${this.header()}
      ${problem(this.failure ?? this.#list.error ?? this.#charts.error, this.restart)}
      <div class="bar">
        ${figureList([
          [progress < 1 ? 'Actors so far' : 'Actors', formatCount(total)],
          ['Version', chart?.version ?? '—'],
        ])}
        <form class="bar" @submit=${this.#open}>
          <input
            required
            placeholder="Id of an actor"
            aria-label="Id of an actor"
            autocomplete="off"
            data-search
          />
          <button>Open</button>
        </form>
      </div>
      ${progress < 1 && !this.failure ? html`<progress aria-label="Counting the actors" value=${progress}></progress>` : nothing}
      ${skipped === 0 ? nothing : html`<p role="status">${formatCount(skipped)} records are not counted: they are no actors, or there are too many.</p>`}
      <div class="two">
        <nav class="panel states" aria-label="States">
          ${[...counts].map(([path, count]) => {
            const keys = known.has(path) ? path.split('.') : [path];
            return html`<a
              href=${this.link(['durable', this.kind], { state: path })}
              aria-current=${path === this.#state ? 'true' : nothing}
            >
              <span class="text"
                >${keys.slice(1).map(() => html`<i></i>`)}${keys.at(-1) || 'All'}</span
              >
              <span>${formatCount(count)}</span>
            </a>`;
          })}
        </nav>
        ${this.#table(counts.get(this.#state) ?? 0, progress === 1)}
      </div>
    </div>`;
  }

  #table(count: number, isCounted: boolean): TemplateResult {
    if (count === 0 && isCounted) return emptyState({ heading: 'No actors here' });
    const rows = this.#list.value ?? [];
    const more = (): void => {
      this.#rows *= 4;
      this.requestUpdate();
    };
    return html`<section>
      <div class="panel" tabindex="0" role="region" aria-label="Actors">
        <table>
          <thead>
            <tr>
              <th>Id</th>
              <th>State</th>
              <th class="wide">Last event</th>
              <th class="number wide">Steps</th>
              <th>Changed</th>
            </tr>
          </thead>
          <tbody>
            ${rows.map((row) => this.#row(row))}
          </tbody>
        </table>
      </div>
      ${
        count <= this.#rows
          ? nothing
          : html`<div class="bar">
              <span class="hint grow"
                >The ${this.#rows} of ${formatCount(count)} that have changed last.</span
              >
              <button ?hidden=${this.#rows >= ROWS_MAX} @click=${more}>Show more</button>
            </div>`
      }
    </section>`;
  }

  #row({ id, combination, lastEvent, steps, changedMs }: Listed): TemplateResult {
    return html`<tr>
      <td class="text"><a href=${this.link(['durable', this.kind, 'actors', id])}>${id}</a></td>
      <td class="text">
        ${nameOfState(combination.value)}
        ${combination.needsRetry ? html`<span class="badge bad">needs a retry</span>` : nothing}
        ${combination.isWaiting ? html`<span class="badge bad">waits</span>` : nothing}
      </td>
      <td class="text wide">${eventName(lastEvent ?? '')}</td>
      <td class="number wide">${formatCount(steps)}</td>
      <td class="time">${formatSeconds(changedMs)}</td>
    </tr>`;
  }

  #open(event: Event): void {
    event.preventDefault();
    const { value } = (event.target as HTMLFormElement).querySelector('input')!;
    this.context.go(formatRoute(['durable', this.kind, 'actors', value]));
  }
}
