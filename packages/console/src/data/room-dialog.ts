/** The dialog that chooses a room, from a list or by its name. Fires "closed". */
import { LitElement, css, html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import { problemOfRoom } from '@odradek/rooms/operator';
import type { RoomSummary, RoomsPage } from '@odradek/rooms/operator';
import { DialogElement } from '../elements/dialog.ts';
import { noticeStyles, problem, waiting } from '../elements/notices.ts';
import { base } from '../look/base.ts';
import { formatCount } from '../look/figures.ts';
import { Loaded } from '../shell/loaded.ts';
import { formStyles } from './draft-form.ts';

export const recordsIn = ({ topics }: RoomSummary): number =>
  topics.reduce((sum, { count }) => sum + count, 0);

export class RoomDialogElement extends LitElement {
  static readonly tag = 'odradek-data-rooms';
  static readonly uses = [DialogElement];
  static override properties = { typed: { state: true } };
  static override styles = [
    base,
    noticeStyles,
    formStyles,
    css`
      input {
        min-width: 0;
      }
      .rooms {
        height: min(320px, 50vh);
        padding: 3px;
        overflow: auto;
      }
      .rooms button {
        justify-content: space-between;
        width: 100%;
        text-align: left;
        white-space: normal;
      }
      .rooms .hint {
        flex: none;
      }
    `,
  ];
  declare list: () => Promise<RoomsPage | undefined>;
  declare choose: (room: string) => void;
  declare protected typed: string | undefined;
  readonly #page = new Loaded(this, () => this.list());

  override render(): TemplateResult {
    const { value, error } = this.#page;
    const typed = this.typed ?? '';
    const rooms = value?.rooms
      .filter(({ room }) => room.toLowerCase().includes(typed.toLowerCase()))
      .sort((a, b) => a.room.localeCompare(b.room, 'en', { numeric: true }));
    const submit = (event: Event): void => {
      event.preventDefault();
      this.#finish(typed);
    };
    return html`<odradek-dialog
      heading="Choose a room"
      @closed=${() => this.dispatchEvent(new Event('closed'))}
    >
      <form @submit=${submit}>
        <div class="bar">
          <input
            class="grow"
            required
            autofocus
            aria-label="Name of a room"
            placeholder="Name of a room"
            autocomplete="off"
            spellcheck="false"
            @input=${this.#typing}
          />
          <button>Open</button>
        </div>
        ${problem(error, () => void this.#page.refresh())}
        <div class="rooms">
          ${rooms?.map((room) => this.#room(room))}
          ${rooms?.length === 0 ? waiting('You can open any room by its full name, also an empty one.') : nothing}
          ${(value ?? error) ? nothing : waiting('Asking the room servers…')}
        </div>
        ${value?.next && html`<p class="hint">Only ${value.rooms.length} rooms are listed here. The view Rooms has all of them.</p>`}
      </form>
    </odradek-dialog>`;
  }

  #room(summary: RoomSummary): TemplateResult {
    const count = recordsIn(summary);
    return html`<button
      type="button"
      class="quiet"
      name="room"
      @click=${() => this.#finish(summary.room)}
    >
      ${summary.room}
      <span class="hint">${formatCount(count)} ${count === 1 ? 'record' : 'records'}</span>
    </button>`;
  }

  #typing({ target }: { readonly target: HTMLInputElement }): void {
    target.setCustomValidity(problemOfRoom(target.value) ?? '');
    this.typed = target.value;
  }

  #finish(room: string): void {
    this.renderRoot.querySelector<DialogElement>(DialogElement.tag)!.close();
    this.choose(room);
  }
}
