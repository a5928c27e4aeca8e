export const FIXED_SEED: number;
