// redlock: redlock.mjs PORT CASE. Each Redlock has one client, since the daemons are one store.
import assert from 'node:assert/strict';
import Redis from 'ioredis';
import Redlock, { ExecutionError } from 'redlock';
import { run, urls } from './checks.mjs';

async function contendFor(resources) {
  const clients = urls.map((url) => new Redis(url));
  const redlocks = clients.map((client) => new Redlock([client], { retryCount: 1000, retryDelay: 10, retryJitter: 10 }));
  const lock = await redlocks[0].acquire(resources, 30000);
  for (const resource of resources) {
    await assert.rejects(redlocks[1].acquire(['redlock:free', resource], 30000, { retryCount: 0 }), ExecutionError);
  }
  assert.equal(await clients[2].exists('redlock:free'), 0);
  await (await lock.extend(60000)).release();
  assert.equal(await clients[2].exists(resources), 0);

  const counter = `${resources[0]}:guarded`;
  await Promise.all(clients.map(async (client, i) => {
    for (let round = 0; round < 10; round++) {
      await redlocks[i].using(resources, 30000, async () => client.set(counter, Number(await client.get(counter)) + 1));
    }
  }));
  assert.equal(await clients[0].get(counter), '30');
}

await run({
  one: () => contendFor(['redlock:job']),
  two: () => contendFor(['redlock:alice', 'redlock:bob']),
});
