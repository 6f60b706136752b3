// node-redis with clientSideCache: cached_reads.mjs BASE_PORT PID. It reads at n2 while its keys are written at n1, kills
// n1, whose process is PID, in the middle of a write, and writes on at n3.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { BasicClientSideCache, createClient } from 'redis';

const [port, pid] = process.argv.slice(2).map(Number);
const connect = (daemon, options) =>
  createClient({ url: `redis://app:secret@127.0.0.1:${port + daemon - 1}`, socket: { reconnectStrategy: false }, ...options })
    .on('error', () => {})
    .connect();
const cache = new BasicClientSideCache();
const [first, reader, third] = await Promise.all([connect(1), connect(2, { RESP: 3, clientSideCache: cache }), connect(3)]);
const keys = Array.from({ length: 20 }, (_, i) => `cached:${i}`);
let longest = 0;

async function untilCached() {
  for (let misses = -1; misses !== cache.stats().missCount; ) {
    misses = cache.stats().missCount;
    for (const key of keys) await reader.get(key);
  }
}

// The key has this value by now. A busy machine can delay the news, so tests/scenarios/tracking_test.cc checks how soon it comes.
async function untilSeen(key, value) {
  const changed = performance.now();
  for (;;) {
    const age = performance.now() - changed;
    if ((await reader.get(key)) === value) return;
    assert.ok(age < 30_000, `${key} is stale after ${age} ms`);
    longest = Math.max(longest, age);
    await sleep(5);
  }
}

async function changeAll(writer, value) {
  await untilCached();
  for (const key of keys) {
    await writer.set(key, value);
    await untilSeen(key, value);
  }
}

await changeAll(first, 'before');
await untilCached();
const writes = keys.map((key) => first.set(key, 'during').catch(() => {}));
await writes[0];
process.kill(pid, 'SIGKILL');
await Promise.all(keys.map(async (key) => untilSeen(key, await third.get(key))));
await changeAll(third, 'at once');
await sleep(2000); // all is invalidated once meanwhile
await changeAll(third, 'after');

await reader.set(keys[0], 'own');
assert.equal(await reader.get(keys[0]), 'own');
console.log(`${cache.stats().hitCount} hits; stale for ${Math.round(longest)} ms at most`);
process.exit(0);
