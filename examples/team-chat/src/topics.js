import { topic } from 'odradek/app';
import { yjsTopic } from 'odradek/yjs';
import * as z from 'zod/mini';

const text = z.string().check(z.minLength(1), z.maxLength(4000));
const task = z.strictObject({ id: z.string(), text, owner: z.string(), isDone: z.boolean() });

export const messages = topic('messages', { value: z.strictObject({ text }), keep: 'forever' });
export const tasks = topic('tasks', { value: task, keep: 'latest', merge: 'fields' });
export const notes = yjsTopic('notes');
