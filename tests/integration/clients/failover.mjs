// ioredis, node-redis, valkey-glide and redlock while their daemon is killed: failover.mjs PORT CASE.
// README.md describes the steps.
import assert from 'node:assert/strict';
import { existsSync, writeFileSync } from 'node:fs';
import net from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import Redis from 'ioredis';
import { createClient, createCluster } from 'redis';
import Redlock, { ExecutionError } from 'redlock';
import { clusterPort, hosts, port, run, urls } from './checks.mjs';

const name = `failover.mjs-${process.argv[3]}`;
const host = 'torc.test';
// The test needs the client at n1, which Node.js would pass over if the process were held up while it connects.
net.setDefaultAutoSelectFamilyAttemptTimeout(10000);
// Without a listener, node-redis ends the process when a connection breaks.
const logged = (client) => client.on('error', (error) => console.log(String(error)));
const byHostName = () => logged(new Redis({ host, port }));

async function writeThroughTheKill(client) {
  let last = Date.now(), longest = 0, errors = 0, rounds = 0;
  for (; ; await sleep(50)) {
    const isAfterKill = existsSync('killed');
    try {
      for (let i = 0; i < 12; i++) {
        await client.set(`${name}:${i}`, String(rounds));
        assert.equal(await client.get(`${name}:${i}`), String(rounds));
      }
    } catch (error) {
      if (error instanceof assert.AssertionError) throw error;
      errors++;
      console.log(String(error));
      continue;
    }
    longest = Math.max(longest, Date.now() - last);
    last = Date.now();
    if (++rounds === 1) writeFileSync(`${name}.ready`, String(process.pid));
    if (isAfterKill) return `longest pause ${(longest / 1000).toFixed(2)} s, ${errors} errors`;
  }
}

await run({
  async ioredis() {
    console.log(await writeThroughTheKill(byHostName()));
  },

  async cluster() {
    const cluster = new Redis.Cluster(hosts.map((one) => ({ host: one, port: clusterPort })));
    console.log(await writeThroughTheKill(logged(cluster)));
  },

  async nodeRedis() {
    console.log(await writeThroughTheKill(await logged(createClient({ socket: { host, port } })).connect()));
  },

  async nodeRedisCluster() {
    const cluster = logged(createCluster({ rootNodes: [{ socket: { host, port: clusterPort } }] }));
    await cluster.connect();
    console.log(await writeThroughTheKill(cluster));
  },

  async glide() {
    const { GlideClient } = await import('@valkey/valkey-glide');
    // Its own limit on the first connection is too short for a busy machine.
    const advancedConfiguration = { connectionTimeout: 30000 };
    console.log(await writeThroughTheKill(await GlideClient.createClient({ addresses: [{ host, port }], advancedConfiguration })));
  },

  async lock() {
    const client = byHostName();
    const resources = [`${name}:alice`, `${name}:bob`];
    const lock = await new Redlock([client]).acquire(resources, 120000);
    await writeThroughTheKill(client);
    const rival = new Redlock([new Redis(urls[2])], { retryCount: 0 });
    for (const resource of resources) await assert.rejects(rival.acquire([resource], 10000), ExecutionError);
    await (await lock.extend(120000)).release();
    await rival.acquire(resources, 10000);
    console.log('still held');
  },
});
