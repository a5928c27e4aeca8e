/**
 * Computes which rows of a list are visible at a given scroll position. Normally, the scrollable area is as tall as all
 * the rows together. But browsers limit its height (to 17 million pixels in Firefox). For a list that is too long, the
 * height of the area is capped, and a scroll position is mapped proportionally to a position in the list.
 */
export const ROW_PX = 28;
const PAGE_PX_MAX = 15_000_000;
/** A step is short if it is at most this many times the height of the visible part. */
const SMALL_STEP_VIEWS = 3;

export class Scrolling {
  /** The scroll position in pixels of the list. */
  top = 0;
  #rows = 0;
  #viewPx = 0;
  #scrolledPx = 0;

  resize(rows: number, viewPx: number): void {
    this.#rows = rows;
    this.#viewPx = viewPx;
    this.top = Math.min(this.top, this.#topMax);
  }

  /** The height of the scrolled page. */
  get pagePx(): number {
    return Math.min(PAGE_PX_MAX, this.#rows * ROW_PX);
  }

  get first(): number {
    return Math.floor(this.top / ROW_PX);
  }

  /** The index after the last visible row. */
  get last(): number {
    return Math.min(this.#rows, Math.ceil((this.top + this.#viewPx) / ROW_PX));
  }

  /** How much of the first row is hidden. */
  get shiftPx(): number {
    return this.top % ROW_PX;
  }

  /**
   * Handles a movement of the scroll bar. A short step, for example with the mouse wheel, moves the list by as many
   * pixels as usual. A long step, for example with the scroll bar, moves the list to the corresponding position.
   */
  scrolled(toPx: number): void {
    const step = toPx - this.#scrolledPx;
    this.#scrolledPx = toPx;
    const isAtAnEnd = toPx <= 0 || toPx >= this.#scrollMax;
    const isSmall = Math.abs(step) <= this.#viewPx * SMALL_STEP_VIEWS;
    const top = isSmall && !isAtAnEnd ? this.top + step : this.#share(toPx) * this.#topMax;
    this.top = Math.max(0, Math.min(this.#topMax, top));
  }

  /** Scrolls to a row. Returns the matching position of the scroll bar. */
  goTo(row: number): number {
    this.top = Math.max(0, Math.min(this.#topMax, row * ROW_PX));
    return this.settled();
  }

  /**
   * Returns the matching position of the scroll bar after short steps. The bar is moved there when scrolling has
   * stopped.
   */
  settled(): number {
    this.#scrolledPx = this.#topMax === 0 ? 0 : (this.top / this.#topMax) * this.#scrollMax;
    return this.#scrolledPx;
  }

  get #topMax(): number {
    return Math.max(0, this.#rows * ROW_PX - this.#viewPx);
  }

  get #scrollMax(): number {
    return Math.max(0, this.pagePx - this.#viewPx);
  }

  #share(px: number): number {
    return this.#scrollMax === 0 ? 0 : Math.max(0, Math.min(1, px / this.#scrollMax));
  }
}
