import express from 'express';
import { Server } from 'socket.io';
import { announce, broker, signIn } from './rooms.mjs';

const app = express();
app.get('/login', (request, response) => response.set('set-cookie', signIn('ann')).send('hello'));
const server = app.listen(0, '127.0.0.1', () => announce(server));
broker.attach(server);
// Socket.IO replaces the listeners of the server, and ends the WebSockets that it does not know.
new Server(server, { destroyUpgradeTimeout: 0 }).on('connection', (socket) => socket.emit('hi'));
