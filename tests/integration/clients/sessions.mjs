// Sessions of a web server, by connect-redis behind express: sessions.mjs SECONDS PORT...
import { once } from 'node:events';
import net from 'node:net';
import { pipeline } from 'node:stream';
import { RedisStore } from 'connect-redis';
import express from 'express';
import session from 'express-session';
import { createClient } from 'redis';

const [seconds, ...ports] = process.argv.slice(2).map(Number);
const lifetime = 8; // of a session, in seconds; it must outlast a failover on a busy machine

// A balancer: each connection goes to the next daemon.
let at = 0;
const balancer = net.createServer((socket) => pipeline(socket, net.connect(ports[at++ % ports.length], '127.0.0.1'), socket, () => {}));
await once(balancer.listen(0, '127.0.0.1'), 'listening');
const client = await createClient({ url: `redis://127.0.0.1:${balancer.address().port}` }).on('error', () => {}).connect();

const app = express();
app.use(session({
  store: new RedisStore({ client, prefix: 'session:', ttl: lifetime }),
  secret: 'a secret', resave: false, saveUninitialized: false,
}));
app.get('/visit', (request, response) => {
  request.session.visits = (request.session.visits ?? 0) + 1;
  response.json(request.session.visits);
});
app.get('/look', (request, response) => response.json(request.session.visits ?? 0));
app.use((error, request, response, next) => response.status(503).json(String(error)));

const server = app.listen(0, '127.0.0.1');
await once(server, 'listening');

async function get(path, cookie) {
  for (const end = Date.now() + 20000; ; await new Promise((resolve) => setTimeout(resolve, 50))) {
    const response = await fetch(`http://127.0.0.1:${server.address().port}${path}`, { headers: cookie ? { cookie } : {} });
    const body = await response.json();
    if (response.ok) return { body, cookie: response.headers.get('set-cookie')?.split(';')[0] ?? cookie };
    if (Date.now() > end) throw new Error(`${path}: ${body}`);
  }
}

function expect(what, got, wanted) {
  if (got !== wanted) throw new Error(`${what}: wanted ${wanted}, got ${got}`);
}

const end = Date.now() + seconds * 1000;
let rounds = 0;
do {
  const { body, cookie } = await get('/visit');
  expect('the first visit', body, 1);
  expect('the second visit', (await get('/visit', cookie)).body >= 2, true);
  // Each look touches the session, so it lives longer than it was told at first.
  for (let i = 0; i < 5; i++) {
    await new Promise((resolve) => setTimeout(resolve, lifetime * 200));
    expect('a session that is touched', (await get('/look', cookie)).body >= 2, true);
  }
  await new Promise((resolve) => setTimeout(resolve, lifetime * 1000 + 2000));
  expect('a session that ran out', (await get('/look', cookie)).body, 0);
  rounds++;
} while (Date.now() < end);
console.log(`${rounds} rounds`);
server.close();
client.destroy();
balancer.close();
