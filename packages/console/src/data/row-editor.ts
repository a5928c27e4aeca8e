/**
 * A dialog that adds, edits or deletes a record. During "View as user" it only asks the rules about the write.
 * Fires "saved" and "closed".
 */
import { LitElement, html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import { asError } from '@odradek/client/errors';
import { BrowseError } from '@odradek/rooms/operator';
import type { BrowsedRecord, Edit, FieldDescription, RuleVerdict } from '@odradek/rooms/operator';
import { DialogElement } from '../elements/dialog.ts';
import { noticeStyles, problem } from '../elements/notices.ts';
import { base } from '../look/base.ts';
import { draftForm, formStyles, typedIn } from './draft-form.ts';
import { blankValue, draftOf, merged, valueOf } from './draft.ts';
import type { Draft } from './draft.ts';
import { inTable, rowParameter } from './place.ts';
import type { TableScope } from './place.ts';
import { changedFields, cut, idOf, labelOf, nounOf } from './values.ts';
import { verdictLine } from './verdicts.ts';

export type EditorTask =
  | { readonly kind: 'add'; readonly record?: undefined; readonly field?: undefined }
  | {
      readonly kind: 'edit' | 'delete';
      readonly record: BrowsedRecord;
      readonly field: string | undefined;
    };

type EditorState =
  | { readonly is: 'untouched' | 'typing' | 'sending' }
  | { readonly is: 'failed' | 'conflict'; readonly error: Error }
  | { readonly is: 'merged'; readonly note: string }
  | { readonly is: 'tried'; readonly verdict: RuleVerdict };

const VERBS = { add: 'Add', edit: 'Edit', delete: 'Delete' } as const;

/** Trying a write stores nothing, so a read-only operator may do it. */
export const mayEdit = ({ user, table }: TableScope): boolean =>
  user !== undefined || table.whyReadOnly === undefined;

export class RowEditorElement extends LitElement {
  static readonly tag = 'odradek-data-editor';
  static readonly uses = [DialogElement];
  static override properties = { draft: { state: true }, state: { state: true } };
  static override styles = [base, noticeStyles, formStyles];
  declare scope: TableScope;
  declare task: EditorTask;
  declare knownFields: readonly FieldDescription[];
  declare protected draft: Draft;
  declare protected state: EditorState;
  /** The version that the draft is based on. */
  #original: BrowsedRecord | undefined;
  #newKey = '';

  override willUpdate(): void {
    if (this.hasUpdated) return;
    const { record } = this.task;
    this.#original = record;
    this.draft = draftOf(
      record ? record.value : blankValue(this.knownFields),
      this.knownFields,
      'form',
    );
    this.state = { is: 'untouched' };
  }

  get #dialog(): DialogElement {
    return this.renderRoot.querySelector<DialogElement>(DialogElement.tag)!;
  }

  override render(): TemplateResult {
    const { table, user } = this.scope;
    const { kind, record } = this.task;
    const name = record ? ` ${cut(labelOf(idOf(table, record)), 24)}` : '';
    const isDeletion = kind === 'delete';
    return html`<odradek-dialog
      heading="${VERBS[kind]} ${nounOf(table)}${name}"
      .hasInput=${this.state.is !== 'untouched'}
      @closed=${() => this.dispatchEvent(new Event('closed'))}
    >
      <form @submit=${this.#submit} @keydown=${this.#onKey}>
        <p class="quiet-text">
          ${
            user
              ? `This asks the rules whether ${user.id} may make the write. Nothing is stored.`
              : isDeletion
                ? `This deletes the ${nounOf(table)} for all users.`
                : "The app's schema checks the value. Its write rules and mutations do not run."
          }
        </p>
        ${isDeletion ? nothing : this.#inputs()}
        <footer>
          <div role="status">${this.#outcome()}</div>
          <div class="bar">
            <button type="button" @click=${() => this.#dialog.close()}>Cancel</button>
            <button class=${isDeletion && !user ? 'danger' : 'primary'}>
              ${user ? 'Ask the rules' : isDeletion ? 'Delete' : 'Save'}
            </button>
          </div>
        </footer>
      </form>
    </odradek-dialog>`;
  }

  #inputs(): TemplateResult {
    const { draft, task } = this;
    const modeButton = (mode: Draft['mode'], name: string): TemplateResult =>
      html`<button
        type="button"
        aria-pressed=${draft.mode === mode}
        @click=${() => this.#switchTo(mode)}
      >
        ${name}
      </button>`;
    const onKey = (event: Event): void => {
      this.#newKey = typedIn(event);
      this.#change(this.draft);
    };
    return html`<div class="bar" role="group" aria-label="Edit as">
        ${modeButton('form', 'Form')} ${modeButton('json', 'JSON')}
      </div>
      ${task.kind === 'add' && this.scope.table.holds === 'rows' ? html`<label class="field"><span>Key</span><input required autofocus autocomplete="off" spellcheck="false" @input=${onKey} /></label>` : nothing}
      ${draftForm(draft, task.field, (changed) => this.#change(changed))}`;
  }

  #outcome(): unknown {
    const { state } = this;
    switch (state.is) {
      case 'sending':
        return 'Waiting for the server…';
      case 'failed':
        return problem(state.error);
      case 'merged':
        return state.note;
      case 'tried':
        return verdictLine(state.verdict);
      case 'conflict':
        return html`<div class="problem" role="alert">
          <span>${state.error.message}</span
          ><button type="button" @click=${this.#merge}>Merge my changes</button>
        </div>`;
      default:
        return nothing;
    }
  }

  #change(draft: Draft): void {
    this.draft = draft;
    // An error stays while the operator corrects it, but a verdict is only about the value that was tried.
    if (this.state.is === 'untouched' || this.state.is === 'tried') this.state = { is: 'typing' };
  }

  #switchTo(mode: Draft['mode']): void {
    try {
      this.#change(draftOf(valueOf(this.draft), this.knownFields, mode));
      if (this.draft.mode !== mode) throw new Error('Only an object with fields has a form.');
    } catch (error) {
      this.#fail(error);
    }
  }

  #onKey(event: KeyboardEvent): void {
    if (event.key !== 'Enter' || !(event.ctrlKey || event.metaKey)) return;
    event.preventDefault();
    (event.currentTarget as HTMLFormElement).requestSubmit();
  }

  #edit(): Edit {
    const { scope, task } = this;
    const newId = scope.table.holds === 'rows' ? { key: this.#newKey } : undefined;
    return {
      ...inTable(scope),
      id: task.record ? idOf(scope.table, task.record) : newId,
      value: task.kind === 'delete' ? null : valueOf(this.draft),
      expectedOffset: this.#original?.editOffset ?? this.#original?.offset ?? null,
      expectedVersion: this.#original?.version,
    };
  }

  async #submit(event: Event): Promise<void> {
    event.preventDefault();
    if (this.state.is === 'sending') return;
    const { data, user } = this.scope;
    this.state = { is: 'sending' };
    try {
      if (user)
        this.state = { is: 'tried', verdict: await data.tryWrite({ ...this.#edit(), user }) };
      else await this.#save(this.#edit());
    } catch (error) {
      this.#fail(error);
    }
  }

  async #save(edit: Edit): Promise<void> {
    await this.scope.data.edit(edit);
    const { scope, task } = this;
    scope.notify(`${task.kind === 'delete' ? 'Deleted' : 'Saved'} the ${nounOf(scope.table)}.`);
    if (!this.isConnected) return;
    this.#dialog.close();
    this.dispatchEvent(new Event('saved'));
    // The new row may belong on another page of the grid.
    if (task.kind === 'add' && edit.id) scope.go({ ...scope.place, row: rowParameter(edit.id) });
  }

  async #merge(): Promise<void> {
    const { scope } = this;
    try {
      const current = await scope.data.record({ ...inTable(scope), id: this.#edit().id! });
      if (current?.isShortened) throw new Error('This value is now too large to edit here.');
      const original = this.#original?.value;
      const versionBefore = this.#original?.version;
      const theirs = changedFields(original, current?.value).join(', ') || 'no field';
      this.draft = draftOf(
        merged(original, valueOf(this.draft), current?.value),
        this.knownFields,
        this.draft.mode,
      );
      this.#original = current ?? undefined;
      const note = current
        ? `${current.version === versionBefore ? 'The other write' : 'The migration'} changed ${theirs}. Your changes now lie on top of it. Check the result and send it again.`
        : 'The record has been deleted. Saving creates it again.';
      this.state = { is: 'merged', note };
      this.renderRoot.querySelector<HTMLElement>('.primary')?.focus();
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(cause: unknown): void {
    const error = asError(cause);
    const canMerge =
      error instanceof BrowseError && error.problem === 'Conflict' && this.task.kind === 'edit';
    this.state = { is: canMerge ? 'conflict' : 'failed', error };
    if (!this.isConnected) this.scope.notify(error.message, 'failed');
  }
}
