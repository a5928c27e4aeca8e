/**
 * Shows a list of the cluster's topics. The user can search and sort the list, and can open a dialog to create a topic.
 */
import { css, html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import { CommandLineElement } from '../elements/command-line.ts';
import { emptyState, noticeStyles, problem, waiting } from '../elements/notices.ts';
import { columnHeads, sorted, sortingIn, sortingStyles } from '../elements/sorting.ts';
import type { Column } from '../elements/sorting.ts';
import { base } from '../look/base.ts';
import { formatBytes, formatCount } from '../look/figures.ts';
import { formatRoute } from '../routing/route.ts';
import { Loaded } from '../shell/loaded.ts';
import { View } from '../shell/view.ts';
import { CreateTopicElement } from './create-topic.ts';
import { gatherTopics } from './topic-facts.ts';
import type { TopicFacts } from './topic-facts.ts';

const REFRESH_MS = 5000;
/** More rows are drawn only on request. */
const ROWS_MAX = 300;

/** Columns with the class `wide` are hidden on narrow screens. */
const columns: readonly Column<TopicFacts>[] = [
  { key: 'name', title: 'Topic' },
  { key: 'partitions', title: 'Partitions', className: 'number' },
  { key: 'replicationFactor', title: 'Replicas', className: 'number wide' },
  { key: 'records', title: 'Records', className: 'number' },
  { key: 'sizeBytes', title: 'Size', className: 'number wide' },
];

export class TopicListElement extends View {
  static readonly tag = 'odradek-topic-list';
  static readonly uses = [CommandLineElement, CreateTopicElement];
  static override styles = [
    base,
    noticeStyles,
    sortingStyles,
    css`
      .bar {
        margin-bottom: 14px;
      }
      td a {
        font-weight: 560;
        overflow-wrap: anywhere;
      }
      .more {
        padding: 10px;
        text-align: center;
      }
      @media (max-width: 600px) {
        .bar input {
          flex: 1 0 100%;
          order: 1;
        }
        th,
        td {
          padding: 7px 8px;
        }
        .wide {
          display: none;
        }
      }
    `,
  ];

  readonly #topics = new Loaded(this, () => gatherTopics(this.context.bus.admin), {
    everyMs: REFRESH_MS,
  });
  #isCreating = false;
  #showsAll = false;

  override render(): TemplateResult {
    const { value, error } = this.#topics;
    const { search = '', internal } = this.route.query;
    return html`
      <div class="bar">
        <h1>Topics</h1>
        <span class="grow"></span>
        <input
          type="search"
          placeholder="Find a topic"
          aria-label="Find a topic"
          data-search
          .value=${search}
          @input=${(event: Event) =>
            this.#changeQuery({ search: (event.target as HTMLInputElement).value })}
        />
        <button
          aria-pressed=${internal === undefined ? 'false' : 'true'}
          @click=${() => this.#changeQuery({ internal: internal === undefined ? 'shown' : undefined })}
        >
          Internal
        </button>
        <button class="primary" @click=${() => this.#create(true)}>Create topic</button>
      </div>
      ${problem(error, () => void this.#topics.refresh())}
      ${
        value === undefined
          ? error === undefined
            ? waiting('Loading the topics…')
            : nothing
          : this.#list(value)
      }
      ${
        this.#isCreating
          ? html`<odradek-create-topic
              .context=${this.context}
              @closed=${() => this.#create(false)}
              @created=${() => void this.#topics.refresh()}
            ></odradek-create-topic>`
          : nothing
      }
    `;
  }

  #list(topics: readonly TopicFacts[]): TemplateResult {
    const { search = '', internal } = this.route.query;
    const own = topics.filter(({ isInternal }) => internal !== undefined || !isInternal);
    if (own.length === 0) return this.#none();
    const wanted = search.toLowerCase();
    const found = own.filter(({ name }) => name.toLowerCase().includes(wanted));
    if (found.length === 0)
      return emptyState({
        heading: `No topic has “${search}” in its name`,
        action: html`<button @click=${() => this.#changeQuery({ search: undefined })}>
          Show all
        </button>`,
      });
    const sorting = sortingIn(this.route.query, columns);
    const all = sorted(found, sorting);
    const shown = this.#showsAll ? all : all.slice(0, ROWS_MAX);
    return html`<div class="panel">
      <table>
        <thead>
          <tr>
            ${columnHeads(columns, sorting, (change) => this.#changeQuery(change))}
          </tr>
        </thead>
        <tbody>
          ${shown.map((topic) => this.#row(topic))}
        </tbody>
      </table>
      ${
        shown.length === found.length
          ? nothing
          : html`<div class="more">
              <button @click=${this.#showAll}>Show all ${formatCount(found.length)} topics</button>
            </div>`
      }
    </div>`;
  }

  #row(topic: TopicFacts): TemplateResult {
    return html`<tr>
      <td>
        <a href=${this.link(['topics', topic.name])}>${topic.name}</a>
        ${topic.isInternal ? html`<span class="badge">internal</span>` : nothing}
        ${
          topic.leaderless > 0
            ? html`<span class="badge bad">${topic.leaderless} without leader</span>`
            : nothing
        }
        ${
          topic.underReplicated > 0
            ? html`<span class="badge warn">${topic.underReplicated} under-replicated</span>`
            : nothing
        }
      </td>
      <td class="number">${topic.partitions}</td>
      <td class="number wide">${topic.replicationFactor}</td>
      <td class="number">${topic.records === undefined ? '—' : formatCount(topic.records)}</td>
      <td class="number wide">${formatBytes(topic.sizeBytes)}</td>
    </tr>`;
  }

  #none(): TemplateResult {
    const { kafkaAddress } = this.context;
    return emptyState({
      heading: 'No topics yet',
      text: 'Create one here, or send a record. The broker then creates the topic.',
      lines:
        kafkaAddress === undefined
          ? []
          : [
              `echo hello | kcat -b ${kafkaAddress} -P -t greetings`,
              `echo hello | npx odradek produce greetings -b ${kafkaAddress}`,
            ],
      action: html`<button class="primary" @click=${() => this.#create(true)}>
        Create topic
      </button>`,
    });
  }

  #create(isCreating: boolean): void {
    this.#isCreating = isCreating;
    this.requestUpdate();
  }

  #showAll(): void {
    this.#showsAll = true;
    this.requestUpdate();
  }

  #changeQuery(change: Readonly<Record<string, string | undefined>>): void {
    this.context.go(formatRoute(['topics'], { ...this.route.query, ...change }), { replace: true });
  }
}
