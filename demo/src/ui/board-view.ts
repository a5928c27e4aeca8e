/**
 * Shows the demo's board with its columns and cards. The user can add, edit and delete cards. The user can also move
 * cards with a pointer or with the keyboard.
 */
import { html } from 'lit';
import type { TemplateResult } from 'lit';
import { repeat } from 'lit/directives/repeat.js';
import type { Card } from '../board/board.ts';
import { COLUMNS } from '../board/columns.ts';
import type { ColumnId } from '../board/columns.ts';
import { TEXT_LENGTH_MAX } from '../board/parts.ts';
import type { Session } from '../session/session.ts';
import { CardDrag } from './card-drag.ts';
import { LightElement } from './light-element.ts';
import type { Observable } from './light-element.ts';
import { arranged, isDirection, lift, step } from './lifted-card.ts';
import type { LiftedCard } from './lifted-card.ts';

const STAGES = {
  pending: 'pending: not sent yet',
  sent: 'sent: not yet replicated',
  replicated: 'replicated',
};

export class BoardView extends LightElement {
  declare session: Session;
  #lifted: LiftedCard | undefined;
  /** The card whose text is being edited. */
  #editing: string | undefined;
  #announced = '';
  /** The selector of the element that receives the focus after the next rendering. */
  #focusOn: string | undefined;
  readonly #drag = new CardDrag(this, {
    lift: (id) => (this.#lifted = lift(this.#cards, id)),
    over: (column, index) => this.#hover(column, index),
    drop: () => this.#putDown(),
    cancel: () => this.#putBack(),
  });

  protected override observed(): readonly Observable[] {
    return [this.session.board];
  }

  override connectedCallback(): void {
    super.connectedCallback();
    this.#drag.start();
  }

  override disconnectedCallback(): void {
    super.disconnectedCallback();
    this.#drag.stop();
  }

  get #cards(): readonly Card[] {
    return this.session.board.getSnapshot();
  }

  protected override render(): TemplateResult {
    return html`
      ${COLUMNS.map(({ id, title }) => this.#column(id, title))}
      <p class="unseen" aria-live="assertive">${this.#announced}</p>
      <p class="unseen" id="how-to-move">
        Press Space to lift a card, the arrow keys to move it, Space to put it down, and Escape to
        cancel.
      </p>
    `;
  }

  protected override updated(): void {
    if (this.#focusOn === undefined) return;
    this.querySelector<HTMLElement>(this.#focusOn)?.focus();
    this.#focusOn = undefined;
  }

  #column(column: ColumnId, title: string): TemplateResult {
    const cards = arranged(this.#cards, column, this.#lifted);
    return html`
      <section class="column" data-column=${column} aria-labelledby="column-${column}">
        <h2 id="column-${column}">${title} <span class="count">${cards.length}</span></h2>
        <ul>
          ${repeat(
            cards,
            ({ id }) => id,
            (card) => this.#card(card),
          )}
        </ul>
        <form class="add" @submit=${(event: SubmitEvent) => this.#add(event, column)}>
          <input
            name="text"
            maxlength=${TEXT_LENGTH_MAX}
            autocomplete="off"
            placeholder="Add a card"
            aria-label="New card in ${title}"
          />
          <button aria-label="Add to ${title}">+</button>
        </form>
      </section>
    `;
  }

  #card({ id, text, isUnsent }: Card): TemplateResult {
    const stage = isUnsent ? this.session.getSnapshot().waitingStage : 'replicated';
    const isLifted = this.#lifted?.id === id;
    return html`
      <li class="card ${stage} ${isLifted ? 'lifted' : ''}" data-card=${id}>
        ${
          this.#editing === id
            ? html`<textarea
                aria-label="Text of the card"
                maxlength=${TEXT_LENGTH_MAX}
                .value=${text}
                @keydown=${(event: KeyboardEvent) => this.#editingKey(event, id)}
                @blur=${(event: FocusEvent) => this.#write(event.target as HTMLTextAreaElement, id)}
              ></textarea>`
            : html`<p @dblclick=${() => this.#edit(id)}>${text}</p>`
        }
        <div class="tools">
          <button
            class="grip"
            aria-label="Move: ${text}"
            aria-describedby="how-to-move"
            aria-pressed=${isLifted}
            @keydown=${(event: KeyboardEvent) => this.#gripKey(event, id)}
          >
            <svg viewBox="0 0 10 16" aria-hidden="true">
              <path d="M2 2h2v2H2zM6 2h2v2H6zM2 7h2v2H2zM6 7h2v2H6zM2 12h2v2H2zM6 12h2v2H6z" />
            </svg>
          </button>
          <span class="stage" role="img" aria-label=${STAGES[stage]} title=${STAGES[stage]}></span>
          <button class="edit" aria-label="Edit: ${text}" @click=${() => this.#edit(id)}>
            <svg viewBox="0 0 16 16" aria-hidden="true"><path d="M11 2l3 3-8 8H3v-3z" /></svg>
          </button>
          <button
            class="delete"
            aria-label="Delete: ${text}"
            @click=${() => this.session.board.remove(id)}
          >
            <svg viewBox="0 0 16 16" aria-hidden="true"><path d="M4 4l8 8M12 4l-8 8" /></svg>
          </button>
        </div>
      </li>
    `;
  }

  #add(event: SubmitEvent, column: ColumnId): void {
    event.preventDefault();
    const input = (event.target as HTMLFormElement).elements.namedItem('text') as HTMLInputElement;
    this.session.board.add(column, input.value);
    input.value = '';
  }

  #edit(id: string): void {
    this.#editing = id;
    this.#focusOn = `[data-card="${id}"] textarea`;
    this.requestUpdate();
  }

  #editingKey(event: KeyboardEvent, id: string): void {
    if (event.key === 'Escape') this.#editing = undefined;
    else if (event.key === 'Enter' && !event.shiftKey)
      this.#write(event.target as HTMLTextAreaElement, id);
    else return;
    event.preventDefault();
    this.#focusOn = `[data-card="${id}"] .edit`;
    this.requestUpdate();
  }

  /** Enter and Escape end the editing, so the `blur` event that follows them has no effect. */
  #write({ value }: HTMLTextAreaElement, id: string): void {
    if (this.#editing !== id) return;
    this.#editing = undefined;
    this.session.board.write(id, value);
    this.requestUpdate();
  }

  #gripKey(event: KeyboardEvent, id: string): void {
    const { key } = event;
    const isToggle = key === ' ' || key === 'Enter';
    if (this.#lifted === undefined) {
      if (!isToggle) return;
      this.#lifted = lift(this.#cards, id);
      this.#announce('Lifted');
    } else if (isToggle) this.#putDown();
    else if (key === 'Escape') this.#putBack();
    else if (isDirection(key)) {
      this.#lifted = step(this.#cards, this.#lifted, key);
      this.#announce('Moved');
    } else return;
    event.preventDefault();
    this.#focusOn = `[data-card="${id}"] .grip`;
    this.requestUpdate();
  }

  #hover(column: ColumnId, index: number): void {
    if (this.#lifted === undefined) return;
    if (this.#lifted.column === column && this.#lifted.index === index) return;
    this.#lifted = { ...this.#lifted, column, index };
    this.requestUpdate();
  }

  #putDown(): void {
    const lifted = this.#lifted;
    if (lifted === undefined) return;
    this.#announce('Put down');
    this.#lifted = undefined;
    this.session.board.move(lifted.id, lifted.column, lifted.index);
    this.requestUpdate();
  }

  #putBack(): void {
    this.#lifted = undefined;
    this.#announced = 'Cancelled';
    this.requestUpdate();
  }

  #announce(what: string): void {
    const { column, index } = this.#lifted!;
    const { title } = COLUMNS.find(({ id }) => id === column)!;
    this.#announced = `${what}: ${title}, ${index + 1} of ${arranged(this.#cards, column, this.#lifted).length}`;
  }
}
