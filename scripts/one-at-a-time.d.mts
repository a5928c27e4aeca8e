export function oneAtATime(work: () => void, onWait?: () => void): Promise<void>;
