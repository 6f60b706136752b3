// ioredis: ioredis.mjs PORT CASE
import assert from 'node:assert/strict';
import Redis from 'ioredis';
import { clusterPort, hosts, run, times, urls } from './checks.mjs';

await run({
  async defineCommand() {
    const lua = `if redis.call('DECRBY', KEYS[1], ARGV[1]) < 0 then redis.call('INCRBY', KEYS[1], ARGV[1]) return 0 end
                 redis.call('INCRBY', KEYS[2], ARGV[1]) return 1`;
    const clients = urls.map((url) => new Redis(url));
    for (const client of clients) client.defineCommand('move', { numberOfKeys: 2, lua });
    await clients[0].set('io:stock', 20);
    const moved = await Promise.all(times(30, (i) => clients[i % 3].move('io:stock', 'io:sold', 1)));
    assert.equal(moved.filter(Boolean).length, 20);
    const replies = await clients[1].multi().move('io:sold', 'io:stock', 5).get('io:stock').get('io:sold').exec();
    assert.deepEqual(replies, [[null, 1], [null, '5'], [null, '15']]);
  },

  async cluster() {
    const cluster = new Redis.Cluster([{ host: hosts[1], port: clusterPort }]);
    const keys = times(100, (i) => `io:cluster:${i}`);
    await Promise.all(keys.map((key) => cluster.set(key, key)));
    assert.deepEqual(await Promise.all(keys.map((key) => cluster.get(key))), keys);
    assert.deepEqual(await cluster.multi().incr('{io}:a').incr('{io}:b').exec(), [[null, 1], [null, 1]]);
    const seen = [];
    for (const node of cluster.nodes('master')) {
      for await (const page of node.scanStream({ match: 'io:cluster:*', count: 50 })) seen.push(...page);
    }
    assert.deepEqual(seen.sort(), keys.sort());
    // As Socket.IO counts its servers.
    await Promise.all(urls.map((url) => new Redis(url).subscribe('io:servers')));
    const counts = await Promise.all(cluster.nodes().map((node) => node.pubsub('NUMSUB', 'io:servers')));
    assert.equal(counts.reduce((sum, [, count]) => sum + count, 0), urls.length);
  },
});
