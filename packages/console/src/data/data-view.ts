/** The data browser. This element chooses the room, the table and the viewed user, and table-browser.ts shows the rows. */
import { html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import { keyed } from 'lit/directives/keyed.js';
import { openRoomData } from '@odradek/rooms/operator';
import type {
  RoomAccess,
  RoomData,
  RoomMember,
  RoomsPage,
  TableDescription,
  ViewedUser,
} from '@odradek/rooms/operator';
import { emptyState, noticeStyles, problem, waiting } from '../elements/notices.ts';
import { base } from '../look/base.ts';
import { formatCount } from '../look/figures.ts';
import { RoomsView } from '../rooms/rooms-view.ts';
import { formatRoute } from '../routing/route.ts';
import { dataViewStyles } from './data-view-styles.ts';
import { Dependent } from './dependent.ts';
import { tablePlace } from './place.ts';
import type { Place, TableScope } from './place.ts';
import { RoomDialogElement, recordsIn } from './room-dialog.ts';
import { TableBrowserElement } from './table-browser.ts';
import { userBanner } from './user-banner.ts';
import type { Viewed } from './user-banner.ts';
import { UserDialogElement } from './user-dialog.ts';
import { own } from './values.ts';

const CONTENTS_MS = 2000;
/** The server counts up to this many rows of a table. For each such number, the console skips one refresh of the counts. */
const COUNTED_ROWS = 10_000;
const ACCESS_MS = 5000;
const ROOMS_LISTED = 200;

interface OpenRoom {
  readonly is: 'room';
  readonly data: RoomData;
  readonly room: string;
  readonly tables: readonly TableDescription[];
  readonly counts: Readonly<Record<string, number>>;
  readonly refreshesToSkip: number;
}

type Contents =
  | { readonly is: 'no app' }
  | { readonly is: 'no room'; readonly largest: string | undefined }
  | OpenRoom;

export class DataViewElement extends RoomsView {
  static readonly tag = 'odradek-data';
  static readonly uses = [RoomDialogElement, TableBrowserElement, UserDialogElement];
  static override properties = { dialog: { state: true }, editedUser: { state: true } };
  static override styles = [base, noticeStyles, dataViewStyles];
  declare protected dialog:
    | { readonly for: 'room' | 'user'; readonly user?: ViewedUser | undefined }
    | undefined;
  /** It is not part of the address, because a user's fields may be secret. */
  declare protected editedUser: ViewedUser | undefined;
  #connection: { readonly app: string; readonly data: ReturnType<typeof openRoomData> } | undefined;
  #currentLink: Element | null = null;
  readonly #contents = new Dependent(
    this,
    () => [this.#place.app, this.#place.room],
    () => this.#readContents(),
    { everyMs: CONTENTS_MS },
  );
  readonly #viewed = new Dependent(
    this,
    () => [this.#room?.room, this.#place.user, this.editedUser],
    () => this.#readUser(),
  );
  readonly #access = new Dependent(
    this,
    () => this.#viewed.value,
    () => this.#readAccess(),
    { everyMs: ACCESS_MS },
  );

  get #place(): Place {
    return this.route.query;
  }

  get #room(): OpenRoom | undefined {
    const { value } = this.#contents;
    return value?.is === 'room' ? value : undefined;
  }

  get #browser(): TableBrowserElement | null {
    return this.renderRoot.querySelector(TableBrowserElement.tag);
  }

  readonly #go = (place: Place): void =>
    this.context.go(formatRoute(['data'], place), { replace: true });
  readonly #hrefOf = (place: Place): string => this.link(['data'], place);
  readonly #listRooms = async (): Promise<RoomsPage | undefined> =>
    (await this.operator())?.list({ count: ROOMS_LISTED });

  override find(): void {
    this.#browser?.find();
  }

  override step(by: number): void {
    this.#browser?.step(by);
  }

  override leave(): void {
    void this.#browser?.closeRow();
  }

  override disconnectedCallback(): void {
    super.disconnectedCallback();
    void this.#connection?.data.close();
    this.#connection = undefined;
  }

  async #readContents(): Promise<Contents> {
    if ((await this.operator()) === undefined || !this.isConnected) return { is: 'no app' };
    const { room } = this.#place;
    if (!room) {
      const { rooms = [] } = (await this.#listRooms()) ?? {};
      return {
        is: 'no room',
        largest: rooms.toSorted((a, b) => recordsIn(b) - recordsIn(a))[0]?.room,
      };
    }
    const shown = this.#room;
    if (shown?.refreshesToSkip) return { ...shown, refreshesToSkip: shown.refreshesToSkip - 1 };
    const app = this.app!;
    if (this.#connection?.app !== app) {
      void this.#connection?.data.close();
      this.#connection = { app, data: openRoomData(this.context.bus.cluster, app) };
    }
    const { data } = this.#connection;
    const [tables, counts] = await Promise.all([data.tables(), data.counts({ room })]);
    const counted = tables.reduce(
      (sum, { name }) => sum + Math.min(COUNTED_ROWS, own(counts, name) ?? Infinity),
      0,
    );
    return {
      is: 'room',
      data,
      room,
      tables,
      counts,
      refreshesToSkip: Math.floor(counted / COUNTED_ROWS),
    };
  }

  async #readUser(): Promise<Viewed | undefined> {
    const id = this.#place.user;
    if (!id || this.#room === undefined) return undefined;
    if (this.editedUser?.id === id) return { user: this.editedUser, source: 'operator' };
    const user = await this.#room.data.user({ id });
    return user ? { user, source: 'server' } : { user: { id }, source: 'unknown' };
  }

  /** Many apps show no presence, so the users with open queries count too. */
  async #usersIn(room: string): Promise<readonly RoomMember['user'][]> {
    const operator = await this.operator();
    if (operator === undefined) return [];
    const { queries } = await operator.activity({ room });
    const { members } = await operator.describe(room);
    return [...queries.map(({ user }) => ({ id: user })), ...members.map(({ user }) => user)];
  }

  async #readAccess(): Promise<RoomAccess | undefined> {
    const user = this.#viewed.value?.user;
    return user && this.#room?.data.access({ room: this.#room.room, user });
  }

  override updated(): void {
    this.#completeAddress();
    const link = this.renderRoot.querySelector('nav [aria-current]');
    if (link !== this.#currentLink) link?.scrollIntoView({ block: 'nearest', inline: 'nearest' });
    this.#currentLink = link;
  }

  /** Writes a room and a table into an address that lacks them, so that later writes do not change the choice. */
  #completeAddress(): void {
    const { value } = this.#contents;
    const place = this.#place;
    if (!this.isConnected) return;
    if (value?.is === 'no room' && value.largest) this.#go({ ...place, room: value.largest });
    if (value?.is !== 'room' || place.table) return;
    const table = value.tables.find(({ name }) => own(value.counts, name) !== 0) ?? value.tables[0];
    if (table) this.#go({ ...place, table: table.name });
  }

  override render(): TemplateResult {
    const place = this.#place;
    const viewed = this.#viewed.value;
    const failed = [this.#contents, this.#viewed, this.#access].find(({ error }) => error);
    const editUser = (): void => void (this.dialog = { for: 'user', user: viewed?.user });
    return html`<div class="bar">
        <h1>Data</h1>
        ${this.#appChoice()}
        ${
          this.app &&
          html`<button
            class="room"
            name="room"
            aria-haspopup="dialog"
            @click=${() => (this.dialog = { for: 'room' })}
          >
            <span class="hint">Room</span> <span class="name">${place.room ?? 'Choose'}</span>
            <span aria-hidden="true">▾</span>
          </button>`
        }
        <span class="grow"></span>
        ${this.#room && html`<button aria-haspopup="dialog" @click=${() => (this.dialog = { for: 'user' })}>View as user</button>`}
      </div>
      ${place.user && userBanner({ place, viewed, access: this.#access.value, go: this.#go, editUser })}
      ${problem(failed?.error, () => void failed?.refresh())} ${this.#body()}
      ${keyed(this.dialog, this.#dialog())}`;
  }

  #appChoice(): TemplateResult | typeof nothing {
    if (this.apps === undefined || this.apps.length < 2) return nothing;
    return html`<select
      aria-label="App"
      @change=${(event: Event) => this.#go({ app: (event.target as HTMLSelectElement).value })}
    >
      ${this.apps.map((app) => html`<option .selected=${app === this.app}>${app}</option>`)}
    </select>`;
  }

  #body(): TemplateResult | typeof nothing {
    const { value, error } = this.#contents;
    if (value === undefined) return error ? nothing : waiting('Asking the room servers…');
    if (value.is === 'no app')
      return emptyState({
        heading: 'No app with rooms',
        text: 'An app appears here when its server has started, and you may see its topics.',
      });
    if (value.is === 'no room')
      return emptyState({
        heading: 'No data yet',
        text: 'Write something in your app, and it appears here. To add a row yourself, choose a room by its name.',
      });
    if (value.tables.length === 0)
      return emptyState({ heading: 'No tables', text: 'The app has no topic that you may read.' });
    return html`<div class="work">
      <nav aria-label="Tables">
        ${value.tables.map(({ name }) => this.#tableLink(name, own(value.counts, name)))}
      </nav>
      ${this.#table(value)}
    </div>`;
  }

  #tableLink(name: string, count: number | undefined): TemplateResult {
    const place = this.#place;
    // The count includes the rows that are hidden from the user.
    const countsTooMany = place.user && place.hidden;
    return html`<a
      class=${name.includes('/') ? 'nested' : ''}
      title=${name}
      href=${this.#hrefOf(tablePlace(place, name))}
      aria-current=${name === place.table ? 'page' : nothing}
    >
      <span class="name">${name.replace(/^[^/]*\/|^odradek\./, '')}</span>
      <span class="hint"
        >${countsTooMany ? nothing : count === undefined ? 'many' : formatCount(count)}</span
      >
    </a>`;
  }

  #table({ data, room, tables }: OpenRoom): unknown {
    const place = this.#place;
    const user = this.#viewed.value?.user;
    // The operator's own view must never appear below the banner of a user.
    if (!place.table || (place.user && !user)) return nothing;
    const table = tables.find(({ name }) => name === place.table);
    if (table === undefined)
      return emptyState({
        heading: `No table ${place.table}`,
        text: 'The app has no such table, or you may not read it.',
      });
    const scope: TableScope = {
      data,
      room,
      table,
      tables,
      user,
      place,
      go: this.#go,
      hrefOf: this.#hrefOf,
      notify: this.context.notify,
    };
    return keyed(
      JSON.stringify([room, table.name, user]),
      html`<odradek-data-table
        .scope=${scope}
        .access=${this.#access.value}
        .shownProblem=${this.#contents.error?.message}
      ></odradek-data-table>`,
    );
  }

  #dialog(): TemplateResult | typeof nothing {
    const { dialog } = this;
    if (dialog === undefined) return nothing;
    const place = this.#place;
    const visit = (to: Place): void => this.context.go(formatRoute(['data'], to));
    const closed = (): void => {
      if (this.dialog === dialog) this.dialog = undefined;
    };
    if (dialog.for === 'room')
      return html`<odradek-data-rooms
        .list=${this.#listRooms}
        .choose=${(room: string) => visit({ ...tablePlace(place, undefined), room })}
        @closed=${closed}
      ></odradek-data-rooms>`;
    const choose = (user: string, edited?: ViewedUser): void => {
      this.editedUser = edited;
      if (user === place.user) void this.#viewed.refresh();
      visit({ ...place, user });
    };
    return html`<odradek-data-user
      .user=${dialog.user}
      .members=${() => this.#usersIn(place.room!)}
      .choose=${choose}
      @closed=${closed}
    ></odradek-data-user>`;
  }
}
