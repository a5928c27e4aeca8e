/**
 * A line chart of values over time. Text above the chart shows the latest values, or the values under the mouse
 * pointer. Screen readers get only this text.
 */
import { LitElement, html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import uPlot from 'uplot';
import { base } from '../look/base.ts';
import { formatClock } from './clock.ts';
import type { Sample } from './history.ts';
import { HEIGHT_PX, lineChartStyles } from './line-chart-styles.ts';
import { plotOptions } from './plot-options.ts';
import { plotStyles } from './plot-styles.ts';

const LINES_MAX = 8;
/** With reduced motion, the chart is redrawn at most once in this time. */
const REDUCED_MOTION_MS = 10_000;

export class LineChartElement extends LitElement {
  static readonly tag = 'odradek-line-chart';
  static override properties = {
    heading: {},
    samples: { attribute: false },
    lines: { attribute: false },
    format: { attribute: false },
    least: { type: Number },
    binary: { type: Boolean },
    at: { state: true },
  };
  static override styles = [base, plotStyles, lineChartStyles];
  declare heading: string;
  declare samples: readonly Sample[];
  /** The names of the lines to draw. Only the first LINES_MAX are drawn. */
  declare lines: readonly string[];
  declare format: (figure: number) => string;
  /** The scale reaches at least this value. Otherwise values near zero would fill the chart. */
  declare least: number;
  /** True for bytes: the scale uses powers of two. */
  declare binary: boolean;
  /** The index of the sample under the pointer. */
  declare protected at: number | undefined;
  #plot: uPlot | undefined;
  #drawn = '';
  #drawnAtMs = -Infinity;
  readonly #resizing = new ResizeObserver(() => this.#fit());

  constructor() {
    super();
    this.heading = '';
    this.samples = [];
    this.lines = [];
    this.format = String;
    this.least = 10;
    this.binary = false;
  }

  override disconnectedCallback(): void {
    super.disconnectedCallback();
    this.#removePlot();
  }

  override render(): TemplateResult {
    const lines = this.#shown;
    const sample = this.samples[this.at ?? this.samples.length - 1];
    return html`<section aria-label=${this.heading}>
      <header>
        <h2>
          ${this.heading}
          ${
            this.at === undefined || sample === undefined
              ? nothing
              : html`<span class="hint">at ${formatClock(sample.atMs)}</span>`
          }
        </h2>
        <ul>
          ${lines.map((name, n) => {
            const figure = sample?.figures.get(name);
            return html`<li>
              <i class="line-${n}"></i>
              ${name === this.heading ? nothing : html`<span title=${name}>${name}</span>`}
              <b>${figure === undefined ? '—' : this.format(figure)}</b>
            </li>`;
          })}
        </ul>
      </header>
      <div class="plot" aria-hidden="true" @transitionend=${() => this.#plot?.redraw(false)}>
        ${this.samples.length < 2 ? html`<div class="early">Collecting data…</div>` : nothing}
      </div>
    </section>`;
  }

  override updated(changed: Map<string, unknown>): void {
    if (this.samples.length < 2) {
      this.#removePlot();
      return;
    }
    if (!changed.has('samples') && !changed.has('lines') && this.#plot !== undefined) return;
    const lines = this.#shown;
    const key = JSON.stringify(lines);
    if (key !== this.#drawn) this.#removePlot();
    const now = performance.now();
    const isMotionReduced = matchMedia('(prefers-reduced-motion: reduce)').matches;
    if (this.#plot !== undefined && isMotionReduced && now - this.#drawnAtMs < REDUCED_MOTION_MS)
      return;
    this.#drawnAtMs = now;
    const data: uPlot.AlignedData = [
      this.samples.map(({ atMs }) => atMs / 1000),
      ...lines.map((name) => this.samples.map(({ figures }) => figures.get(name) ?? null)),
    ];
    if (this.#plot === undefined) this.#createPlot(lines, data);
    else this.#plot.setData(data);
    this.#drawn = key;
  }

  get #shown(): readonly string[] {
    return this.lines.slice(0, LINES_MAX);
  }

  get #container(): HTMLElement {
    return this.renderRoot.querySelector<HTMLElement>('.plot')!;
  }

  #createPlot(lines: readonly string[], data: uPlot.AlignedData): void {
    const container = this.#container;
    const colourOf = (n: number): string =>
      getComputedStyle(this.renderRoot.querySelector(`.line-${n}`)!).backgroundColor;
    const options = plotOptions(this, {
      container,
      lineCount: lines.length,
      colourOf,
      onCursor: (index) => (this.at = index),
    });
    this.#plot = new uPlot(options, data, container);
    this.#resizing.observe(container);
  }

  #fit(): void {
    const width = this.#container.clientWidth;
    if (width > 0 && width !== this.#plot?.width) this.#plot?.setSize({ width, height: HEIGHT_PX });
  }

  #removePlot(): void {
    this.#resizing.disconnect();
    this.#plot?.destroy();
    this.#plot = undefined;
    this.#drawn = '';
  }
}
