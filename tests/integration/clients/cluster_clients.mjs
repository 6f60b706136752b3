// The cluster clients of Node.js, for cluster_port_test. Each first uses its features, and then writes to all masters until the
// file `stop` exists. The argument names the library.
import assert from 'node:assert/strict';
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

const name = process.argv[2];
const host = '127.0.0.1';
const port = Number(process.env.CLUSTER_PORT);
const ca = readFileSync(process.env.TORC_TLS_CA);
const keys = Array.from({ length: 40 }, (_, n) => `${name}:${n}`).sort();
const report = (error) => console.log(error.message);

async function connectIoredis() {
  const { Cluster } = await import('ioredis');
  const redisOptions = { connectionName: name, username: 'app', password: 'secret', tls: { ca }, socketTimeout: 10_000 };
  return new Cluster([{ host, port }], { slotsRefreshInterval: 5000, redisOptions }).on('error', report);
}

// Returns one round of work: it adds 1 to each key, and checks that no acknowledged sum is lost.
function counting(incr) {
  const acknowledged = new Map();
  return () => Promise.all(keys.map(async (key) => {
    const known = acknowledged.get(key) ?? 0;
    const value = await incr(key);
    assert.ok(value > known, `${key} has fallen back to ${value}`);
    acknowledged.set(key, value);
  }));
}

const libraries = {
  async ioredis() {
    const client = await connectIoredis();
    await Promise.all(keys.map((key) => client.set(key, 0)));
    const found = await Promise.all(client.nodes('master').map((node) => node.keys(`${name}:*`)));
    assert.deepEqual(found.flat().sort(), keys);
    assert.deepEqual(await client.multi().incr('{io}a').incr('{io}b').exec(), [[null, 1], [null, 1]]);
    client.defineCommand('peek', { numberOfKeys: 1, lua: "return redis.call('GET', KEYS[1])" });
    for (const key of keys) assert.equal(await client.peek(key), '0');
    return counting((key) => client.incr(key));
  },

  async 'node-redis'() {
    const { createCluster } = await import('redis');
    const defaults = { name, username: 'app', password: 'secret', pingInterval: 1000, socket: { tls: true, ca, socketTimeout: 10_000, reconnectStrategy: 500 } };
    const client = await createCluster({ rootNodes: [{ url: `rediss://${host}:${port}` }], defaults }).on('error', report).connect();
    await Promise.all(keys.map((key) => client.set(key, '0')));
    assert.deepEqual(await client.multi().incr('{nr}a').incr('{nr}b').exec(), [1, 1]);
    const { promise, resolve } = Promise.withResolvers();
    await client.sSubscribe('nr-news', resolve);
    await client.sPublish('nr-news', 'hello');
    assert.equal(await promise, 'hello');
    return counting((key) => client.incr(key));
  },

  async glide() {
    const { ClusterBatch, ClusterScanCursor, GlideClusterClient, TimeoutError } = await import('@valkey/valkey-glide');
    const connect = () => GlideClusterClient.createClient({
      addresses: [{ host, port }],
      clientName: name,
      credentials: { username: 'app', password: 'secret' },
      useTLS: true,
      requestTimeout: 10_000,
      advancedConfiguration: { connectionTimeout: 10_000, tlsAdvancedConfiguration: { rootCertificates: ca } },
    });
    let client = await connect();
    await client.mset(Object.fromEntries(keys.map((key) => [key, '0'])));
    const found = [];
    for (let cursor = new ClusterScanCursor(), some; !cursor.isFinished(); found.push(...some)) {
      [cursor, some] = await client.scan(cursor, { match: `${name}:*` });
    }
    assert.deepEqual(found.sort(), keys);
    assert.deepEqual(await client.exec(new ClusterBatch(true).incr('{gl}a').incr('{gl}b'), true), [1, 1]);
    const library = '#!lua name=glide\nredis.register_function("two", function() return 2 end)';
    assert.equal(await client.functionLoad(library), 'glide');
    assert.equal(await client.fcall('two', [keys[0]], []), 2);
    assert.equal(await client.functionDelete('glide'), 'OK');
    const count = counting((key) => client.incr(key));
    // The library waits without a limit when it asks a hung master for the slots, so only a new client gets past one.
    return () => count().catch(async (error) => {
      if (error instanceof TimeoutError) {
        const old = client;
        client = await connect();
        old.close();
      }
      throw error;
    });
  },

  // The hash tags put the queues at different masters.
  async bullmq() {
    const { Queue, Worker } = await import('bullmq');
    const connection = await connectIoredis();
    const waiting = new Map();
    const queues = ['a', 'b', 'c', 'd', 'e', 'f'].map((tag) => {
      new Worker(`{${tag}}`, async (job) => waiting.get(job.name)(), { connection, stalledInterval: 5000, lockDuration: 5000, maxStalledCount: 99 }).on('error', report);
      return new Queue(`{${tag}}`, { connection }).on('error', report);
    });
    return () => Promise.all(queues.map(async (queue) => {
      const job = String(waiting.size);
      const { promise, resolve } = Promise.withResolvers();
      waiting.set(job, resolve);
      await queue.add(job, {}, { removeOnComplete: true });
      await promise;
    }));
  },
};

const round = await libraries[name]();
let errors = 0;
while (!existsSync('stop')) {
  try {
    await round();
    appendFileSync(`${name}.rounds`, '\n');
  } catch (error) {
    if (error instanceof assert.AssertionError) throw error;
    errors += 1;
    report(error);
  }
  await sleep(500);
}
console.log(`no acknowledged write is lost; ${errors} errors`);
process.exit(0);
