/**
 * The web console's view of the brokers and the metadata quorum. It also lists events, such as elections and broker
 * failures, that have occurred since the page was opened.
 */
import { html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import { formatClock } from '../charts/clock.ts';
import { figureList, figureListStyles } from '../elements/figure-list.ts';
import { noticeStyles, problem, waiting } from '../elements/notices.ts';
import { base } from '../look/base.ts';
import { formatCount } from '../look/figures.ts';
import { Loaded } from '../shell/loaded.ts';
import { View } from '../shell/view.ts';
import { brokerCard, brokerCardStyles } from './broker-card.ts';
import { brokerListStyles } from './broker-list-styles.ts';
import { eventsBetween } from './cluster-events.ts';
import type { ClusterEvent } from './cluster-events.ts';
import { notLedByPreferred, gatherCluster, isUnderReplicated } from './cluster-facts.ts';
import type { ClusterFacts, PartitionPlacement } from './cluster-facts.ts';
import { quorumSummary } from './quorum-summary.ts';

const REFRESH_MS = 1000;
const EVENTS_MAX = 50;
const UNDER_REPLICATED_MAX = 100;

interface SeenEvent extends ClusterEvent {
  readonly atMs: number;
}

export class BrokerListElement extends View {
  static readonly tag = 'odradek-broker-list';
  static override styles = [
    base,
    noticeStyles,
    figureListStyles,
    brokerCardStyles,
    brokerListStyles,
  ];

  readonly #cluster = new Loaded(this, () => this.#load(), { everyMs: REFRESH_MS });
  #events: readonly SeenEvent[] = [];
  #isElecting = false;

  async #load(): Promise<ClusterFacts> {
    const before = this.#cluster.value;
    const now = await gatherCluster(this.context.bus.admin);
    if (before !== undefined) {
      const atMs = Date.now();
      const seen = eventsBetween(before, now).map((event) => ({ ...event, atMs }));
      if (seen.length > 0) this.#events = [...seen, ...this.#events].slice(0, EVENTS_MAX);
    }
    return now;
  }

  override render(): TemplateResult {
    const { value, error } = this.#cluster;
    return html`<div class="page">
      <h1>Brokers</h1>
      ${problem(error, () => void this.#cluster.refresh())}
      ${
        value === undefined
          ? error === undefined
            ? waiting('Loading the brokers…')
            : nothing
          : this.#page(value)
      }
    </div>`;
  }

  #page({ brokers, quorum, partitions, clusterId }: ClusterFacts): TemplateResult {
    const up = brokers.filter(({ isOffline }) => !isOffline).length;
    const underReplicated = partitions.filter(isUnderReplicated);
    const skewed = notLedByPreferred(partitions).length;
    return html`
      <div class="bar">
        ${figureList([
          ['Online', up === brokers.length ? formatCount(up) : `${up} of ${brokers.length}`],
          ['Partitions', formatCount(partitions.length)],
          ['Under-replicated', formatCount(underReplicated.length)],
          ['Not led by the preferred replica', formatCount(skewed)],
        ])}
        <button ?disabled=${skewed === 0 || this.#isElecting} @click=${this.#elect}>
          Elect preferred leaders
        </button>
      </div>
      <div class="cards">${brokers.map((broker) => brokerCard(broker, partitions.length))}</div>
      <div class="two">
        ${quorum === undefined ? nothing : quorumSummary(quorum)} ${this.#timeline()}
      </div>
      ${underReplicated.length === 0 ? nothing : this.#underReplicated(underReplicated)}
      <p class="hint">Cluster ${clusterId ?? 'without an id'}</p>
    `;
  }

  #timeline(): TemplateResult {
    return html`<section>
      <h2>Events</h2>
      <div class="panel" tabindex="0" aria-label="Events" role="log">
        <ol class="events">
          ${
            this.#events.length === 0
              ? html`<li>
                  <span class="quiet-text">Elections and failures appear here.</span>
                </li>`
              : this.#events.map(
                  ({ atMs, kind, isGood, text }) =>
                    html`<li class="${kind} ${isGood ? 'good' : ''}">
                      <time>${formatClock(atMs)}</time><i></i><span>${text}</span>
                    </li>`,
                )
          }
        </ol>
      </div>
    </section>`;
  }

  #underReplicated(underReplicated: readonly PartitionPlacement[]): TemplateResult {
    return html`<section>
      <h2>Under-replicated partitions</h2>
      <div class="panel" tabindex="0" role="region" aria-label="Under-replicated partitions">
        <table>
          <thead>
            <tr>
              <th>Partition</th>
              <th>Leader</th>
              <th>In sync</th>
              <th>Missing</th>
            </tr>
          </thead>
          <tbody>
            ${underReplicated.slice(0, UNDER_REPLICATED_MAX).map(
              ({ topic, partition, leaderId, replicas, isr }) =>
                html`<tr>
                  <td><a href=${this.link(['topics', topic])}>${topic}-${partition}</a></td>
                  <td>${leaderId ?? html`<span class="badge bad">none</span>`}</td>
                  <td>${isr.join(', ')}</td>
                  <td>${replicas.filter((id) => !isr.includes(id)).join(', ')}</td>
                </tr>`,
            )}
          </tbody>
        </table>
      </div>
      ${
        underReplicated.length > UNDER_REPLICATED_MAX
          ? html`<p class="hint">
              and ${formatCount(underReplicated.length - UNDER_REPLICATED_MAX)} more
            </p>`
          : nothing
      }
    </section>`;
  }

  async #elect(): Promise<void> {
    const { bus, notify } = this.context;
    this.#isElecting = true;
    this.requestUpdate();
    try {
      // Elects leaders for all partitions that need an election, because the list on this page may be out of date.
      const results = await bus.admin.electLeaders('preferred', null);
      const failed = results.find(({ errorMessage }) => errorMessage !== null);
      const elected = results.filter(({ errorCode }) => errorCode === 0).length;
      if (elected === 0 && failed !== undefined)
        notify(`${failed.topic}-${failed.partition}: ${failed.errorMessage}`, 'failed');
      else notify(elected === 1 ? '1 leader elected' : `${formatCount(elected)} leaders elected`);
    } catch (error) {
      notify((error as Error).message, 'failed');
    }
    this.#isElecting = false;
    void this.#cluster.refresh();
  }
}
