/**
 * The demo is a board with cards that several people share. This element shows the other people's mouse pointers on the
 * board, and sends them the position of this page's pointer.
 */
import { html } from 'lit';
import type { TemplateResult } from 'lit';
import { repeat } from 'lit/directives/repeat.js';
import type { Session } from '../session/session.ts';
import { LightElement } from './light-element.ts';
import type { Observable } from './light-element.ts';

export class PointerLayer extends LightElement {
  declare session: Session;

  protected override observed(): readonly Observable[] {
    return [this.session];
  }

  override connectedCallback(): void {
    super.connectedCallback();
    this.parentElement!.addEventListener('pointermove', this.#moved);
    this.parentElement!.addEventListener('pointerleave', this.#left);
  }

  readonly #moved = ({ clientX, clientY }: PointerEvent): void => {
    const { left, top, width, height } = this.getBoundingClientRect();
    this.session.pointAt({ x: part(clientX - left, width), y: part(clientY - top, height) });
  };

  readonly #left = (): void => this.session.pointAt(undefined);

  protected override render(): TemplateResult {
    const pointing = this.session.getSnapshot().people.filter(({ spot }) => spot !== undefined);
    return html`${repeat(
      pointing,
      ({ id }) => id,
      ({ id, name, hue }) => html`
        <div class="pointer hue-${hue}" data-person=${id}>
          <svg viewBox="0 0 16 20"><path d="M1 1l13 9-6 1.5L5 18z" /></svg><span>${name}</span>
        </div>
      `,
    )}`;
  }

  /** The Content-Security-Policy forbids inline styles in markup, but scripts can set them. */
  protected override updated(): void {
    const { width, height } = this.getBoundingClientRect();
    const { people } = this.session.getSnapshot();
    for (const element of this.querySelectorAll<HTMLElement>('.pointer')) {
      const spot = people.find(({ id }) => id === element.dataset['person'])?.spot;
      if (spot !== undefined) element.style.translate = `${spot.x * width}px ${spot.y * height}px`;
    }
  }
}

const part = (of: number, whole: number): number => Math.min(1, Math.max(0, of / whole));
