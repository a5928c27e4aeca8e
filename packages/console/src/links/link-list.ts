/**
 * The console page that lists the links and their states. A link copies topics from another cluster to this cluster.
 * For each topic, the page shows the lag and any problem with the copying.
 */
import { css, html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import { describeLinks } from '@odradek/client/links';
import type { LinkInfo, LinkState } from '@odradek/client/links';
import { CommandLineElement } from '../elements/command-line.ts';
import { emptyState, noticeStyles, problem, waiting } from '../elements/notices.ts';
import { base } from '../look/base.ts';
import { formatCount } from '../look/figures.ts';
import { formatRoute } from '../routing/route.ts';
import { Loaded } from '../shell/loaded.ts';
import { View } from '../shell/view.ts';

const REFRESH_MS = 2000;
/** The topics with the largest lag come first. */
const TOPICS_SHOWN = 50;

const KINDS: Readonly<Record<LinkState, string>> = {
  connecting: 'warn',
  copying: 'good',
  away: 'bad',
  refused: 'bad',
  finishing: 'warn',
  finished: '',
};

type Topic = LinkInfo['topics'][number];

export class LinkListElement extends View {
  static readonly tag = 'odradek-link-list';
  static readonly uses = [CommandLineElement];
  static override styles = [
    base,
    noticeStyles,
    css`
      .bar,
      section > p {
        margin-bottom: 14px;
      }
      section {
        margin-bottom: 28px;
      }
      section header {
        display: flex;
        flex-wrap: wrap;
        gap: 4px 12px;
        align-items: baseline;
        margin-bottom: 8px;
      }
      header {
        overflow-wrap: anywhere;
      }
      td {
        overflow-wrap: break-word;
      }
      th:last-child {
        width: 60%;
      }
    `,
  ];

  readonly #links = new Loaded(this, () => describeLinks(this.context.bus.cluster), {
    everyMs: REFRESH_MS,
  });

  override render(): TemplateResult {
    const { value, error } = this.#links;
    return html`
      <div class="bar">
        <h1>Links</h1>
        <span class="grow"></span>
        <input
          type="search"
          placeholder="Find a link"
          aria-label="Find a link"
          data-search
          .value=${this.route.query['search'] ?? ''}
          @input=${(event: Event) =>
            this.context.go(
              formatRoute(['links'], { search: (event.target as HTMLInputElement).value }),
              { replace: true },
            )}
        />
      </div>
      ${problem(error, () => void this.#links.refresh())}
      ${
        value === undefined
          ? error === undefined
            ? waiting('Loading the links…')
            : nothing
          : this.#list(value)
      }
    `;
  }

  #list(links: readonly LinkInfo[]): TemplateResult | readonly TemplateResult[] {
    if (links.length === 0) return this.#none();
    const wanted = (this.route.query['search'] ?? '').toLowerCase();
    const found = links.filter(({ name }) => name.toLowerCase().includes(wanted));
    return found.length === 0
      ? emptyState({ heading: `No link has “${wanted}” in its name` })
      : found.map((link) => this.#link(link));
  }

  #link(link: LinkInfo): TemplateResult {
    const { name, state, direction, addresses, topicPatterns, groupPatterns, reason } = link;
    const groups = groupPatterns.length === 0 ? '' : `, groups ${groupPatterns.join(', ')}`;
    return html`<section aria-label=${`Link ${name}`}>
      <header>
        <h2>${name}</h2>
        <span class="badge ${KINDS[state] ?? ''}">${state}</span>
        <span class="hint">
          ${direction} ${addresses.join(', ')}: topics ${topicPatterns.join(', ')}${groups}
        </span>
      </header>
      ${reason === undefined ? nothing : html`<p>${reason}</p>`} ${this.#topics(link)}
    </section>`;
  }

  #topics({ name, topics }: LinkInfo): TemplateResult {
    if (topics.length === 0) return html`<p class="quiet-text">The link has no topics yet.</p>`;
    const shown = [...topics].sort(byUrgency).slice(0, TOPICS_SHOWN);
    const hidden = topics.length - shown.length;
    return html`<div class="panel" tabindex="0" role="region" aria-label=${`Topics of ${name}`}>
        <table>
          <thead>
            <tr>
              <th>Topic</th>
              <th class="number">Lag</th>
              <th>Problem</th>
            </tr>
          </thead>
          <tbody>
            ${shown.map((topic) => this.#topic(topic))}
          </tbody>
        </table>
      </div>
      ${hidden > 0 ? html`<p class="hint">and ${formatCount(hidden)} more topics</p>` : nothing}`;
  }

  #topic({ topic, lag, reason }: Topic): TemplateResult {
    return html`<tr>
      <td><a href=${this.link(['topics', topic])}>${topic}</a></td>
      <td class="number">${lag === undefined ? '—' : formatCount(lag)}</td>
      <td>${reason ?? '—'}</td>
    </tr>`;
  }

  #none(): TemplateResult {
    const { kafkaAddress = '127.0.0.1:9092' } = this.context;
    return emptyState({
      heading: 'No links yet',
      text: 'A link copies topics of another cluster to this broker, for example to move them from Apache Kafka.',
      lines: [
        `npx odradek link create orders --from kafka-1:9092 --topics 'orders.*' -b ${kafkaAddress}`,
      ],
    });
  }
}

/** Topics with a problem first, and then those with the largest lag. */
const byUrgency = (a: Topic, b: Topic): number =>
  Number(b.reason !== undefined) - Number(a.reason !== undefined) || (b.lag ?? 0) - (a.lag ?? 0);
