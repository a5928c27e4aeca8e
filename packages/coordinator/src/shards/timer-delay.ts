/** The longest delay that the timers of all hosts support. Longer delays need several timers. */
export const TIMER_DELAY_MS_MAX = 0x7fffffff;
