/** Shows the rooms of an app, a page at a time. */
import { css, html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import { problemOfRoom } from '@odradek/rooms/operator';
import type { RoomSummary, RoomsPage } from '@odradek/rooms/operator';
import { emptyState, noticeStyles, problem, waiting } from '../elements/notices.ts';
import { base } from '../look/base.ts';
import { formatCount } from '../look/figures.ts';
import { formatRoute } from '../routing/route.ts';
import { Loaded } from '../shell/loaded.ts';
import { RoomsView, formatSeconds, roomStyles } from './rooms-view.ts';

const REFRESH_MS = 5000;
const ROOMS_PER_PAGE = 50;

export class RoomListElement extends RoomsView {
  static readonly tag = 'odradek-room-list';
  static override styles = [
    base,
    noticeStyles,
    roomStyles,
    css`
      td a {
        font-weight: 560;
      }
      form {
        display: flex;
        gap: 8px;
        max-width: 100%;
      }
      input {
        min-width: 0;
      }
    `,
  ];

  readonly #page = new Loaded(this, () => this.#load(), { everyMs: REFRESH_MS });
  /** Where each page behind the first begins, up to the one that is shown. */
  #places: string[] = [];
  #shownQuery: string | undefined;

  get #isOnline(): boolean {
    return this.route.query['online'] !== undefined;
  }

  override willUpdate(): void {
    const query = formatRoute([], this.route.query);
    if (this.#shownQuery !== undefined && query !== this.#shownQuery) this.#turnTo([]);
    this.#shownQuery = query;
  }

  async #load(): Promise<RoomsPage> {
    const question = { isOnline: this.#isOnline, after: this.#places.at(-1) };
    const page = await (await this.operator())?.list({ ...question, count: ROOMS_PER_PAGE });
    return page ?? { rooms: [], next: undefined };
  }

  override render(): TemplateResult {
    const { value, error } = this.#page;
    const hasApp = this.app !== undefined;
    return html`<div class="page">
      <div class="bar">
        <h1>Rooms</h1>
        ${this.#appChoice()}
        <span class="grow"></span>
        ${hasApp ? this.#tools() : nothing}
      </div>
      ${problem(error, () => this.#turnTo([]))} ${this.#pager(value?.next)}
      ${value && this.#list(value)}
      ${(value ?? error) ? nothing : waiting('Asking the room servers…')}
    </div>`;
  }

  #appChoice(): TemplateResult | typeof nothing {
    if (this.apps === undefined || this.apps.length < 2) return nothing;
    return html`<select
      aria-label="App"
      @change=${(event: Event) =>
        this.#changeQuery({ app: (event.target as HTMLSelectElement).value })}
    >
      ${this.apps.map((app) => html`<option ?selected=${app === this.app}>${app}</option>`)}
    </select>`;
  }

  #tools(): TemplateResult {
    return html`<button
        aria-pressed=${this.#isOnline}
        @click=${() => this.#changeQuery({ online: this.#isOnline ? undefined : 'yes' })}
      >
        With members online
      </button>
      <form @submit=${this.#goToRoom}>
        <input
          required
          placeholder="Name of a room"
          aria-label="Name of a room"
          autocomplete="off"
          spellcheck="false"
          data-search
          @input=${({ target }: { readonly target: HTMLInputElement }) =>
            target.setCustomValidity(problemOfRoom(target.value) ?? '')}
        />
        <button>Go to room</button>
      </form>
      <form @submit=${this.#goToUser}>
        <input
          required
          maxlength="255"
          placeholder="Id of a user"
          aria-label="Id of a user"
          autocomplete="off"
          spellcheck="false"
        />
        <button>Go to user</button>
      </form>`;
  }

  #pager(next: string | undefined): TemplateResult | typeof nothing {
    const places = this.#places;
    if (next === undefined && places.length === 0) return nothing;
    return html`<div class="bar">
      <span class="hint grow">
        Page ${places.length + 1}${this.#isOnline ? '' : '. A room can be on any page.'}
      </span>
      <button ?disabled=${places.length === 0} @click=${() => this.#turnTo(places.slice(0, -1))}>
        Previous
      </button>
      <button ?disabled=${next === undefined} @click=${() => this.#turnTo([...places, next!])}>
        Next
      </button>
    </div>`;
  }

  #list({ rooms }: RoomsPage): TemplateResult {
    if (rooms.length === 0) return this.#none();
    // The servers list rooms in no particular order.
    const sorted = [...rooms].sort((a, b) => a.room.localeCompare(b.room, 'en', { numeric: true }));
    return html`<div class="panel" tabindex="0" role="region" aria-label="Rooms">
      <table>
        <thead>
          <tr>
            <th>Room</th>
            <th>Last record</th>
            <th class="number">Records</th>
            <th class="number">Online</th>
          </tr>
        </thead>
        <tbody>
          ${sorted.map((room) => this.#row(room))}
        </tbody>
      </table>
    </div>`;
  }

  #row({ room, topics, online }: RoomSummary): TemplateResult {
    const lastMs = Math.max(-1, ...topics.map(({ lastTimestampMs }) => lastTimestampMs));
    return html`<tr>
      <td>
        <a href=${this.link(['rooms', room], { app: this.route.query['app'] })}>${room}</a>
        <span class="hint">${topics.map(({ topic }) => topic).join(', ')}</span>
      </td>
      <td class="time">${formatSeconds(lastMs)}</td>
      <td class="number">${formatCount(topics.reduce((sum, { count }) => sum + count, 0))}</td>
      <td class="number">${formatCount(online)}</td>
    </tr>`;
  }

  #none(): TemplateResult {
    if (this.#places.length > 0) return emptyState({ heading: 'No more rooms' });
    if (this.app === undefined)
      return emptyState({
        heading: 'No app with rooms',
        text: 'An app appears here when its server has started, and you may see its topics.',
      });
    return this.#isOnline
      ? emptyState({
          heading: 'No room has members online',
          text: 'A page counts as a member while it shows its presence in a room.',
        })
      : emptyState({ heading: 'No rooms yet', text: 'A room appears with its first record.' });
  }

  #goToRoom(event: Event): void {
    event.preventDefault();
    const { value } = (event.target as HTMLFormElement).querySelector('input')!;
    this.context.go(formatRoute(['rooms', value], { app: this.route.query['app'] }));
  }

  #goToUser(event: Event): void {
    event.preventDefault();
    const { value } = (event.target as HTMLFormElement).querySelector('input')!;
    this.context.go(formatRoute(['rooms', 'users', value], { app: this.route.query['app'] }));
  }

  #turnTo(places: string[]): void {
    this.#places = places;
    this.#page.restart();
    this.requestUpdate();
  }

  #changeQuery(change: Readonly<Record<string, string | undefined>>): void {
    this.context.go(formatRoute(['rooms'], { ...this.route.query, ...change }), { replace: true });
  }
}
