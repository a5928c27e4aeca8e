import Fastify from 'fastify';
import { announce, broker, signIn } from './rooms.mjs';

const fastify = Fastify();
fastify.get('/login', (request, reply) => reply.header('set-cookie', signIn('ann')).send('hello'));
broker.attach(fastify.server);
await fastify.listen({ port: 0, host: '127.0.0.1' });
announce(fastify.server, () => fastify.close());
