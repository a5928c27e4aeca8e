/** The dialog that chooses the user for "View as user". Fires "closed". */
import { LitElement, html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import { asError } from '@odradek/client/errors';
import type { RoomMember, ViewedUser } from '@odradek/rooms/operator';
import { DialogElement } from '../elements/dialog.ts';
import { noticeStyles, problem } from '../elements/notices.ts';
import { base } from '../look/base.ts';
import { Loaded } from '../shell/loaded.ts';
import { formStyles } from './draft-form.ts';
import { cut, fieldOf, indented, parseJson } from './values.ts';

const MEMBERS_SHOWN = 24;

export class UserDialogElement extends LitElement {
  static readonly tag = 'odradek-data-user';
  static readonly uses = [DialogElement];
  static override properties = { error: { state: true } };
  static override styles = [base, noticeStyles, formStyles];
  /** If this is set, the dialog edits this object instead of asking for an id. */
  declare user: ViewedUser | undefined;
  declare members: () => Promise<readonly RoomMember['user'][]>;
  declare choose: (id: string, edited?: ViewedUser) => void;
  declare protected error: Error | undefined;
  readonly #online = new Loaded(this, async () => (this.user ? [] : this.members()));

  override render(): TemplateResult {
    return html`<odradek-dialog
      heading="View as user"
      @closed=${() => this.dispatchEvent(new Event('closed'))}
    >
      <form @submit=${this.#submit}>
        <p class="quiet-text">
          See what the app's rules show to a user, and try that user's writes. The server logs that
          you did so.
        </p>
        ${this.user ? html`<label>The user, as the rules get it<textarea name="user" rows="10" autofocus spellcheck="false" .value=${indented(this.user)}></textarea></label>` : this.#choice()}
        <footer>
          ${problem(this.error ?? this.#online.error)}
          <div class="bar"><button class="primary">View</button></div>
        </footer>
      </form>
    </odradek-dialog>`;
  }

  #choice(): TemplateResult {
    const names = new Map(this.#online.value?.map((user) => [user.id, user.name ?? user.id]));
    return html`<label
        >Id of a user<input
          name="user"
          required
          autofocus
          maxlength="255"
          autocomplete="off"
          spellcheck="false"
      /></label>
      ${
        names.size === 0
          ? nothing
          : html`<div class="bar">
              <span class="hint">Online now</span>
              ${[...names].slice(0, MEMBERS_SHOWN).map(([id, name]) => html`<button type="button" name="member" title=${id} @click=${() => this.#finish(id)}>${cut(name, 24)}</button>`)}
            </div>`
      }`;
  }

  #submit(event: Event): void {
    event.preventDefault();
    const text = new FormData(event.target as HTMLFormElement).get('user') as string;
    if (this.user === undefined) return this.#finish(text);
    try {
      const user = parseJson(text, 'The user');
      const id = fieldOf(user, 'id');
      if (typeof id !== 'string' || id === '')
        throw new Error('The user must be an object with a text as its id.');
      this.#finish(id, user as ViewedUser);
    } catch (error) {
      this.error = asError(error);
    }
  }

  #finish(id: string, edited?: ViewedUser): void {
    this.renderRoot.querySelector<DialogElement>(DialogElement.tag)!.close();
    this.choose(id, edited);
  }
}
