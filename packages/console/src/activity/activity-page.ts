/** The view Activity: an app's open queries with their costs, and the writes that wait or were refused. */
import { css, html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import type { ActivityReport } from '@odradek/rooms/operator';
import { emptyState, noticeStyles, problem, waiting } from '../elements/notices.ts';
import { base } from '../look/base.ts';
import { formatCount } from '../look/figures.ts';
import { reportStyles, silenceNotice, type Section } from '../rooms/report-parts.ts';
import { RoomsView, roomStyles } from '../rooms/rooms-view.ts';
import { formatRoute } from '../routing/route.ts';
import { Loaded } from '../shell/loaded.ts';
import { queryTable, refusalTable, waitingTable, type Links } from './activity-tables.ts';

const REFRESH_MS = 2000;

interface List {
  /** The value of the query parameter `show`. */
  readonly name: string | undefined;
  readonly title: string;
  readonly count: 'queryCount' | 'waitingCount' | 'refusalCount';
  readonly table: (report: ActivityReport, links: Links) => Section;
  readonly empty: Parameters<typeof emptyState>[0];
}

const LISTS: readonly List[] = [
  {
    name: undefined,
    title: 'Queries',
    count: 'queryCount',
    table: queryTable,
    empty: {
      heading: 'No query is open',
      text: 'Open a page of your app. Its queries appear here, the most expensive first.',
    },
  },
  {
    name: 'waiting',
    title: 'Waiting',
    count: 'waitingCount',
    table: waitingTable,
    empty: {
      heading: 'No write is waiting',
      text: 'A page that is offline keeps its writes, so the servers do not know of them yet.',
    },
  },
  {
    name: 'refused',
    title: 'Refused',
    count: 'refusalCount',
    table: refusalTable,
    empty: {
      heading: 'Nothing was refused',
      text: 'Each server remembers its latest refusals until it stops.',
    },
  },
];

export class ActivityPageElement extends RoomsView {
  static readonly tag = 'odradek-activity';
  static override styles = [
    base,
    noticeStyles,
    roomStyles,
    reportStyles,
    css`
      form input {
        flex: 1 1 100px;
        min-width: 0;
        width: 100px;
      }
      form {
        flex: 0 1 440px;
      }
      [aria-label='Open queries'] th {
        width: 13%;
      }
      [aria-label='Open queries'] th:first-child {
        width: auto;
      }
      .figure {
        font-variant-numeric: tabular-nums;
      }
      .read {
        display: flex;
        flex-wrap: wrap;
        gap: 0 14px;
      }
      .result {
        width: 100%;
      }
      .related {
        margin: 4px 0 0 4px;
        padding-left: 10px;
        border-left: 2px solid var(--line);
      }
      .name {
        color: var(--text-quiet);
      }
      .advice {
        margin: 4px 0 0;
        color: var(--warn);
      }
    `,
  ];

  readonly #report = new Loaded(this, () => this.#ask(), { everyMs: REFRESH_MS });
  #shown: string | undefined;

  override willUpdate(): void {
    const wanted = formatRoute([], { ...this.route.query, show: undefined });
    if (this.#shown !== undefined && wanted !== this.#shown) this.#report.restart();
    this.#shown = wanted;
  }

  async #ask(): Promise<ActivityReport> {
    const operator = await this.operator();
    if (operator === undefined) throw new Error('The cluster has no app with rooms.');
    const { room, user } = this.route.query;
    return operator.activity({ room, user });
  }

  #changeQuery(changes: Readonly<Record<string, string | undefined>>): void {
    this.context.go(formatRoute(['activity'], { ...this.route.query, ...changes }));
  }

  readonly #narrow = (event: SubmitEvent): void => {
    event.preventDefault();
    const fields = [...new FormData(event.target as HTMLFormElement)];
    this.#changeQuery(
      Object.fromEntries(fields.map(([name, it]) => [name, String(it) || undefined])),
    );
  };

  override render(): TemplateResult {
    const { value, error } = this.#report;
    return html`<div class="page">
      <div class="bar">
        <h1 class="grow">Activity</h1>
        <form class="bar" @submit=${this.#narrow}>
          ${this.#appChoice()} ${this.#field('room', 'Room')} ${this.#field('user', 'User')}
          <button>Filter</button>
        </form>
      </div>
      ${problem(error, () => void this.#report.refresh())} ${value && this.#lists(value)}
      ${(value ?? error) ? nothing : waiting('Asking the room servers…')}
    </div>`;
  }

  #appChoice(): Section {
    if (this.apps === undefined || this.apps.length < 2) return nothing;
    return html`<select name="app" aria-label="App">
      ${this.apps.map((app) => html`<option ?selected=${app === this.app}>${app}</option>`)}
    </select>`;
  }

  #field(name: 'room' | 'user', label: string): TemplateResult {
    return html`<input
      name=${name}
      aria-label=${label}
      placeholder="Any ${name}"
      maxlength="255"
      autocomplete="off"
      spellcheck="false"
      ?data-search=${name === 'room'}
      .value=${this.route.query[name] ?? ''}
    />`;
  }

  #lists(report: ActivityReport): TemplateResult {
    const { app, show } = this.route.query;
    const shown = LISTS.find(({ name }) => name === show) ?? LISTS[0]!;
    const links: Links = {
      room: (room) => this.link(['rooms', room], { app }),
      user: (user) => this.link(['rooms', 'users', user], { app }),
    };
    const button = (list: List): TemplateResult =>
      html`<button
        aria-pressed=${list === shown}
        @click=${() => this.#changeQuery({ show: list.name })}
      >
        ${list.title} ${formatCount(report[list.count])}
      </button>`;
    return html`<div class="bar">${LISTS.map(button)}</div>
      ${silenceNotice(report.silentServers)}
      ${report[shown.count] === 0 ? emptyState(shown.empty) : shown.table(report, links)}`;
  }
}
