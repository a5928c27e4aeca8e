/** The web console's overview of the whole cluster: throughput, response times and replication status. */
import { css, html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import { History } from '../charts/history.ts';
import { LineChartElement } from '../charts/line-chart.ts';
import { CommandLineElement } from '../elements/command-line.ts';
import { figureList, figureListStyles } from '../elements/figure-list.ts';
import { emptyState, noticeStyles, problem, waiting } from '../elements/notices.ts';
import { base } from '../look/base.ts';
import { formatBytes, formatCount } from '../look/figures.ts';
import { Loaded } from '../shell/loaded.ts';
import { View } from '../shell/view.ts';
import { ratesBetween, takeSample } from './cluster-sample.ts';
import type { ClusterSample, TopicRate } from './cluster-sample.ts';

const REFRESH_MS = 1000;
const TOPICS_SHOWN = 5;
const ALL = 'all topics';

export class OverviewElement extends View {
  static readonly tag = 'odradek-overview';
  static readonly uses = [CommandLineElement, LineChartElement];
  static override styles = [
    base,
    noticeStyles,
    figureListStyles,
    css`
      .page {
        display: grid;
        grid-template-columns: minmax(0, 1fr);
        gap: 16px;
      }
      .charts {
        display: grid;
        grid-template-columns: repeat(auto-fit, minmax(min(480px, 100%), 1fr));
        gap: 12px;
      }
      .panel {
        position: relative;
      }
      .busiest h2 {
        padding: 12px 14px 6px;
        font-size: var(--normal);
      }
      td {
        overflow-wrap: anywhere;
      }
    `,
  ];

  readonly #records = new History();
  readonly #bytes = new History();
  readonly #responseTimes = new History();
  readonly #cluster = new Loaded(this, () => this.#load(), { everyMs: REFRESH_MS });
  #rates: readonly TopicRate[] = [];
  /** While the user has paused the view, it sends no requests. */
  #isPaused = false;

  async #load(): Promise<ClusterSample> {
    const before = this.#cluster.value;
    if (this.#isPaused && before !== undefined) return before;
    const now = await takeSample(this.context.bus.admin);
    // The view was paused while this request was pending.
    if (this.#isPaused && before !== undefined) return before;
    const { atMs } = now;
    this.#responseTimes.add({
      atMs,
      figures: new Map([...now.responseMs].map(([nodeId, ms]) => [`broker ${nodeId}`, ms])),
    });
    if (before !== undefined) {
      this.#rates = ratesBetween(before, now);
      const sum = (of: (rate: TopicRate) => number): ReadonlyMap<string, number> =>
        new Map([[ALL, this.#rates.reduce((total, rate) => total + of(rate), 0)]]);
      this.#records.add({ atMs, figures: sum((rate) => rate.recordsPerSecond) });
      this.#bytes.add({ atMs, figures: sum((rate) => rate.bytesPerSecond) });
    }
    return now;
  }

  override render(): TemplateResult {
    const { value, error } = this.#cluster;
    return html`<div class="page">
      <div class="bar">
        <h1>Overview</h1>
        <span class="grow"></span>
        <button aria-pressed=${this.#isPaused ? 'true' : 'false'} @click=${this.#pause}>
          ${this.#isPaused ? 'Resume' : 'Pause'}
        </button>
      </div>
      ${problem(error, () => void this.#cluster.refresh())}
      ${
        value === undefined
          ? error === undefined
            ? waiting('Loading the cluster…')
            : nothing
          : this.#page(value)
      }
    </div>`;
  }

  #page({ brokers, topics, underReplicated, responseMs }: ClusterSample): TemplateResult {
    const sum = (figures: readonly number[]): number => figures.reduce((a, b) => a + b, 0);
    return html`
      <div class="bar">
        ${figureList([
          ['Brokers', html`<a href=${this.link(['brokers'])}>${formatCount(brokers.length)}</a>`],
          ['Topics', html`<a href=${this.link(['topics'])}>${formatCount(topics.length)}</a>`],
          ['Partitions', formatCount(sum(topics.map((it) => it.partitions)))],
          ['Data', formatBytes(sum(topics.map((it) => it.sizeBytes)))],
          [
            'Replicas',
            underReplicated === 0
              ? html`<span class="badge good">all in sync</span>`
              : html`<a class="badge warn" href=${this.link(['brokers'])}
                  >${formatCount(underReplicated)} partitions not in sync</a
                >`,
          ],
        ])}
      </div>
      <div class="charts">
        <odradek-line-chart
          heading="Records per second"
          .samples=${this.#records.samples}
          .lines=${[ALL]}
          .format=${perSecond}
        ></odradek-line-chart>
        <odradek-line-chart
          heading="Bytes per second"
          least="1024"
          binary
          .samples=${this.#bytes.samples}
          .lines=${[ALL]}
          .format=${formatBytes}
        ></odradek-line-chart>
        <odradek-line-chart
          heading="Response time"
          least="2"
          .samples=${this.#responseTimes.samples}
          .lines=${[...responseMs.keys()].map((nodeId) => `broker ${nodeId}`)}
          .format=${milliseconds}
        ></odradek-line-chart>
        ${topics.length === 0 ? this.#begin() : this.#busiest()}
      </div>
    `;
  }

  #busiest(): TemplateResult {
    const shown = this.#rates.slice(0, TOPICS_SHOWN);
    return html`<section class="panel busiest" tabindex="0" aria-label="Busiest topics">
      <h2>Busiest topics</h2>
      <table>
        <thead>
          <tr>
            <th>Topic</th>
            <th class="number">Records/s</th>
            <th class="number">Data/s</th>
          </tr>
        </thead>
        <tbody>
          ${shown.map(
            ({ name, recordsPerSecond, bytesPerSecond }) =>
              html`<tr>
                <td><a href=${this.link(['topics', name, 'messages'])}>${name}</a></td>
                <td class="number">${perSecond(recordsPerSecond)}</td>
                <td class="number">${formatBytes(bytesPerSecond)}</td>
              </tr>`,
          )}
        </tbody>
      </table>
    </section>`;
  }

  #begin(): TemplateResult {
    const { kafkaAddress } = this.context;
    return html`<section class="panel" aria-label="First steps">
      ${emptyState({
        heading: 'Nothing to measure yet',
        text: 'The charts start with the first records.',
        lines:
          kafkaAddress === undefined ? [] : [`seq 100000 | kcat -b ${kafkaAddress} -P -t numbers`],
      })}
    </section>`;
  }

  #pause(): void {
    this.#isPaused = !this.#isPaused;
    this.requestUpdate();
    if (!this.#isPaused) void this.#cluster.refresh();
  }
}

const perSecond = (rate: number): string => formatCount(Math.round(rate));

const milliseconds = (ms: number): string => `${ms < 10 ? ms.toFixed(1) : Math.round(ms)} ms`;
