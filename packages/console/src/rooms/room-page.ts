/** The page of one room: its members online, its records by topic, and its deletion. */
import { css, html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import type { RoomDescription, RoomOperator } from '@odradek/rooms/operator';
import { ConfirmDeletionElement } from '../elements/confirm-deletion.ts';
import { figureList, figureListStyles } from '../elements/figure-list.ts';
import { emptyState, noticeStyles, problem, waiting } from '../elements/notices.ts';
import { base } from '../look/base.ts';
import { formatCount } from '../look/figures.ts';
import { formatRoute } from '../routing/route.ts';
import { Loaded } from '../shell/loaded.ts';
import { memberTable, recordTables, shownRecord, type ShownRecord } from './room-tables.ts';
import { RoomsView, formatSeconds, roomStyles } from './rooms-view.ts';

const REFRESH_MS = 2000;
const RECORDS_PER_PAGE = 50;

interface Records {
  readonly records: readonly ShownRecord[];
  readonly older: number | undefined;
}

export class RoomPageElement extends RoomsView {
  static readonly tag = 'odradek-room-page';
  static readonly uses = [ConfirmDeletionElement];
  static override styles = [
    base,
    noticeStyles,
    figureListStyles,
    roomStyles,
    css`
      h3 {
        font-size: inherit;
        overflow-wrap: anywhere;
      }
      .members {
        max-height: 300px;
      }
      .members td:first-child {
        width: 30%;
      }
      .name {
        min-width: 11ch;
      }
      .value {
        width: 60%;
        min-width: 24ch;
      }
      .topics button {
        max-width: 100%;
        white-space: normal;
        overflow-wrap: anywhere;
      }
      @media (max-width: 600px) {
        .records thead {
          display: none;
        }
        .records tr {
          display: flex;
          flex-wrap: wrap;
          align-items: baseline;
          gap: 0 10px;
          padding: 7px 8px;
        }
        .records tr + tr {
          border-top: 1px solid var(--line);
        }
        .records td {
          min-width: 0;
          padding: 0;
          border: 0;
        }
        .records .value {
          width: 100%;
        }
      }
    `,
  ];

  readonly #room = new Loaded(this, () => this.#describe(), { everyMs: REFRESH_MS });
  readonly #records = new Loaded(this, () => this.#read());
  /** The `before` of each page behind the newest, up to the one that is shown. */
  #places: number[] = [];
  /** What the last `willUpdate` has seen. */
  #shown: { room: string; topic: string | undefined; use: string | undefined } | undefined;
  #isDeleting = false;

  get #name(): string {
    return this.route.path[1] ?? '';
  }

  get #topic(): string | undefined {
    const topics = this.#room.value?.topics.map(({ topic }) => topic);
    return topics?.find((topic) => topic === this.route.query['topic']) ?? topics?.[0];
  }

  override willUpdate(): void {
    const before = this.#shown;
    const room = formatRoute([this.#name], { app: this.route.query['app'] });
    if (before !== undefined && room !== before.room) {
      this.#isDeleting = false;
      this.#room.restart();
    }
    const topic = this.#topic;
    const { topics, revisions } = this.#room.value ?? {};
    const use = JSON.stringify([
      topics?.find((it) => it.topic === topic),
      revisions?.[topic ?? ''],
    ]);
    this.#shown = { room, topic, use };
    if (topic !== before?.topic) this.#turnTo([]);
    else if (use !== before?.use) void this.#records.refresh();
  }

  async #operator(): Promise<RoomOperator> {
    const operator = await this.operator();
    if (operator === undefined) throw new Error('The cluster has no app with rooms.');
    return operator;
  }

  async #describe(): Promise<RoomDescription> {
    return (await this.#operator()).describe(this.#name);
  }

  async #read(): Promise<Records | undefined> {
    const [room, topic] = [this.#name, this.#topic];
    if (topic === undefined) return undefined;
    const page = { count: RECORDS_PER_PAGE, before: this.#places.at(-1) };
    const { records, older } = await (await this.#operator()).records(room, topic, page);
    return { records: records.map(shownRecord), older };
  }

  override render(): TemplateResult {
    const { value, error } = this.#room;
    return html`<div class="page">
      <h1>${this.#name}</h1>
      ${problem(error, () => void this.#room.refresh())} ${value && this.#page(value)}
      ${(value ?? error) ? nothing : waiting('Asking the room servers…')}
    </div>`;
  }

  #page(room: RoomDescription): TemplateResult {
    const { topics, online } = room;
    const lastMs = Math.max(-1, ...topics.map(({ lastTimestampMs }) => lastTimestampMs));
    const linkOfUser = (id: string): string =>
      this.link(['rooms', 'users', id], { app: this.route.query['app'] });
    return html`<div class="bar">
        ${figureList([
          ['Records', formatCount(topics.reduce((sum, { count }) => sum + count, 0))],
          ['Online', formatCount(online)],
          ['Last record', formatSeconds(lastMs)],
        ])}
        <a class="button" href=${this.#dataLink()}>Browse data</a>
        <button @click=${() => this.#showDialog(true)}>Delete room</button>
      </div>
      ${online === 0 ? nothing : memberTable(room, linkOfUser)}
      ${topics.length === 0 ? emptyState({ heading: 'This room has no records' }) : this.#section(room)}
      ${this.#isDeleting ? this.#dialog() : nothing}`;
  }

  #section({ topics }: RoomDescription): TemplateResult {
    const { value, error } = this.#records;
    const choose = (topic: string): void =>
      this.context.go(formatRoute(this.route.path, { ...this.route.query, topic }), {
        replace: true,
      });
    const linkOf = ({ topic, partition, offset, edit }: ShownRecord): string =>
      this.link(['topics', topic, 'messages'], {
        record: `${partition}:${edit?.offset ?? offset}`,
      });
    return html`<section>
      <h2>Latest records</h2>
      <div class="bar topics" role="group" aria-label="Topic">
        ${topics.map(
          ({ topic, count }) =>
            html`<button aria-pressed=${topic === this.#topic} @click=${() => choose(topic)}>
              ${topic} <span class="badge">${formatCount(count)}</span>
            </button>`,
        )}
        <span class="grow"></span>
        ${this.#pager(value?.older)}
      </div>
      ${problem(error, () => void this.#records.refresh())}
      ${value && recordTables(value.records, linkOf, (table) => this.#dataLink(table))}
      ${(value ?? error) ? nothing : waiting('Loading the records…')}
    </section>`;
  }

  #dataLink(table?: string): string {
    return this.link(['data'], { app: this.route.query['app'], room: this.#name, table });
  }

  #pager(older: number | undefined): TemplateResult | typeof nothing {
    const places = this.#places;
    if (older === undefined && places.length === 0) return nothing;
    return html`<span class="bar">
      <button ?disabled=${places.length === 0} @click=${() => this.#turnTo(places.slice(0, -1))}>
        Newer
      </button>
      <button ?disabled=${older === undefined} @click=${() => this.#turnTo([...places, older!])}>
        Older
      </button>
    </span>`;
  }

  #dialog(): TemplateResult {
    return html`<odradek-confirm-deletion
      .what=${'room'}
      .name=${this.#name}
      .consequence=${'this deletes its records in all topics, also in the browsers. Apache Kafka keeps the events in its files until their retention ends.'}
      .deletion=${() => this.#delete()}
      @closed=${() => this.#showDialog(false)}
      @deleted=${() => this.context.go(formatRoute(['rooms'], { app: this.route.query['app'] }))}
    ></odradek-confirm-deletion>`;
  }

  async #delete(): Promise<void> {
    const name = this.#name;
    const { isErased, leavesFiles, copies, remaining } = await (
      await this.#operator()
    ).delete(name);
    let files = isErased
      ? 'The brokers now erase it from their files.'
      : 'This cluster cannot erase it from its files.';
    const conditions = remaining?.map(({ until }) => until) ?? [];
    if (copies) conditions.push(`you delete ${copies.join(', ')}`);
    if (conditions.length > 0) files = `Copies may stay until ${conditions.join(', and until ')}.`;
    if (leavesFiles) files = 'Its attached files stay until a version of the app with files runs.';
    this.context.notify(`Deleted room ${name}. ${files}`);
  }

  #turnTo(places: number[]): void {
    this.#places = places;
    this.#records.restart();
    this.requestUpdate();
  }

  #showDialog(isDeleting: boolean): void {
    this.#isDeleting = isDeleting;
    this.requestUpdate();
  }
}
