import { createNodeLogger } from 'odradek/broker';

export const log = createNodeLogger({ level: 'warn' });
