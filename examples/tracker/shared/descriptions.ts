/** Apart from the other topics, so that the board loads without Yjs. */
import { yjsTopic } from 'odradek/yjs';
import { DESCRIPTIONS } from './topics.ts';

export const descriptions = yjsTopic(DESCRIPTIONS);
