import { serve } from '@hono/node-server';
import { Hono } from 'hono';
import { announce, broker, signIn } from './rooms.mjs';

const hono = new Hono();
hono.get('/login', (context) => context.text('hello', 200, { 'set-cookie': signIn('ann') }));
const server = serve({ fetch: hono.fetch, port: 0, hostname: '127.0.0.1' }, () => announce(server));
broker.attach(server);
