// Rate limiters, with one instance at each daemon, let exactly so many requests through: limiters.mjs PORT CASE
import assert from 'node:assert/strict';
import { once } from 'node:events';
import express from 'express';
import { rateLimit } from 'express-rate-limit';
import Redis from 'ioredis';
import { RedisStore } from 'rate-limit-redis';
import { RateLimiterRedis, RateLimiterRes } from 'rate-limiter-flexible';
import { createClient } from 'redis';
import { run, times, urls } from './checks.mjs';

async function webServer(url) {
  const client = await createClient({ url }).connect();
  const store = new RedisStore({ sendCommand: (...words) => client.sendCommand(words) });
  const app = express().use(rateLimit({ windowMs: 60000, limit: 10, store }));
  const server = app.get('/', (_, response) => response.send('hello')).listen(0, '127.0.0.1');
  await once(server, 'listening');
  return `http://127.0.0.1:${server.address().port}/`;
}

await run({
  async express() {
    const servers = await Promise.all(urls.map(webServer));
    const responses = await Promise.all(times(30, (i) => fetch(servers[i % 3])));
    assert.deepEqual(responses.map((response) => response.status).sort(), times(30, (i) => (i < 10 ? 200 : 429)));
  },

  async flexible() {
    const limiters = urls.map((url) => new RateLimiterRedis({ storeClient: new Redis(url), points: 10, duration: 60 }));
    const outcomes = await Promise.allSettled(times(30, (i) => limiters[i % 3].consume('ada')));
    const refusals = outcomes.filter((outcome) => outcome.status === 'rejected').map((outcome) => outcome.reason);
    for (const refusal of refusals) assert.ok(refusal instanceof RateLimiterRes && refusal.msBeforeNext > 0, refusal);
    assert.equal(refusals.length, 20);
    assert.equal((await limiters[1].get('ada')).consumedPoints, 30);
    await limiters[2].delete('ada');
    assert.equal((await limiters[0].consume('ada')).remainingPoints, 9);
    await limiters[0].block('ada', 60);
    await assert.rejects(limiters[1].consume('ada'), RateLimiterRes);
  },
});
