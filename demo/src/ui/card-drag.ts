/**
 * Lets the user drag the cards on the demo's board with a mouse, pen or finger. To drag a card with a finger, the user
 * must touch the card's handle. A finger on the rest of the card scrolls the page.
 */
import type { ColumnId } from '../board/columns.ts';

export interface DragHandlers {
  lift(card: string): void;
  /** `index` is the position of the card among the column's other cards. */
  over(column: ColumnId, index: number): void;
  drop(): void;
  cancel(): void;
}

interface Held {
  readonly card: HTMLElement;
  readonly startX: number;
  readonly startY: number;
  /** A copy of the card that follows the pointer. Undefined until the pointer has moved. */
  ghost: HTMLElement | undefined;
}

/** A shorter movement is a click. */
const MOVED_PX = 5;

export class CardDrag {
  readonly #board: HTMLElement;
  readonly #handlers: DragHandlers;
  #held: Held | undefined;

  constructor(board: HTMLElement, handlers: DragHandlers) {
    this.#board = board;
    this.#handlers = handlers;
  }

  start(): void {
    this.#board.addEventListener('pointerdown', this.#down);
    addEventListener('pointermove', this.#move);
    addEventListener('pointerup', this.#up);
    addEventListener('pointercancel', this.#cancel);
    addEventListener('keydown', this.#key);
  }

  stop(): void {
    this.#board.removeEventListener('pointerdown', this.#down);
    removeEventListener('pointermove', this.#move);
    removeEventListener('pointerup', this.#up);
    removeEventListener('pointercancel', this.#cancel);
    removeEventListener('keydown', this.#key);
  }

  readonly #down = (event: PointerEvent): void => {
    const target = event.target as HTMLElement;
    const card = target.closest<HTMLElement>('.card');
    const isGrip = target.closest('.grip') !== null;
    const isOther = !isGrip && target.closest('button, textarea') !== null;
    if (card === null || isOther || event.button !== 0) return;
    if (event.pointerType === 'touch' && !isGrip) return;
    this.#held = { card, startX: event.clientX, startY: event.clientY, ghost: undefined };
  };

  readonly #move = ({ clientX, clientY }: PointerEvent): void => {
    const held = this.#held;
    if (held === undefined) return;
    const [byX, byY] = [clientX - held.startX, clientY - held.startY];
    if (held.ghost === undefined) {
      if (Math.hypot(byX, byY) < MOVED_PX) return;
      held.ghost = ghostOf(held.card);
      this.#handlers.lift(held.card.dataset['card']!);
    }
    held.ghost.style.translate = `${byX}px ${byY}px`;
    this.#findPosition(held, clientX, clientY);
  };

  readonly #up = (): void => this.#end(() => this.#handlers.drop());

  readonly #cancel = (): void => this.#end(() => this.#handlers.cancel());

  readonly #key = ({ key }: KeyboardEvent): void => {
    if (key === 'Escape') this.#cancel();
  };

  #end(then: () => void): void {
    const ghost = this.#held?.ghost;
    this.#held = undefined;
    if (ghost === undefined) return;
    ghost.remove();
    getSelection()?.removeAllRanges();
    then();
  }

  #findPosition({ card }: Held, x: number, y: number): void {
    const column = document.elementFromPoint(x, y)?.closest<HTMLElement>('.column');
    if (column == null || !this.#board.contains(column)) return;
    const others = [...column.querySelectorAll<HTMLElement>('.card')].filter(
      (each) => each.dataset['card'] !== card.dataset['card'],
    );
    const above = others.filter((each) => {
      const { top, height } = each.getBoundingClientRect();
      return top + height / 2 < y;
    });
    this.#handlers.over(column.dataset['column'] as ColumnId, above.length);
  }
}

function ghostOf(card: HTMLElement): HTMLElement {
  const { left, top, width } = card.getBoundingClientRect();
  const ghost = card.cloneNode(true) as HTMLElement;
  ghost.className = 'card ghost';
  ghost.removeAttribute('data-card');
  ghost.setAttribute('aria-hidden', 'true');
  Object.assign(ghost.style, { left: `${left}px`, top: `${top}px`, width: `${width}px` });
  document.body.append(ghost);
  return ghost;
}
