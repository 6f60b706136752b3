// node-redis: node_redis.mjs PORT CASE
import assert from 'node:assert/strict';
import { WatchError, createClient, createCluster } from 'redis';
import { clusterPort, hosts, run, times, urls } from './checks.mjs';

await run({
  async client() {
    const [client, other, subscriber] = await Promise.all(urls.map((url) => createClient({ url }).connect()));
    const replies = await client.multi()
      .hSet('node:user', { name: 'Ada', age: 36 })
      .zAdd('node:board', [{ score: 2, value: 'b' }, { score: 1, value: 'a' }])
      .sAdd('node:tags', ['x', 'y'])
      .exec();
    assert.deepEqual(replies, [2, 2, 2]);
    assert.deepEqual({ ...(await other.hGetAll('node:user')) }, { name: 'Ada', age: '36' });
    assert.deepEqual(await other.zRangeWithScores('node:board', 0, 0), [{ score: 1, value: 'a' }]);
    const pages = await Array.fromAsync(other.sScanIterator('node:tags'));
    assert.deepEqual(new Set(pages.flat()), new Set(['x', 'y']));

    await client.watch('node:user');
    await other.hIncrBy('node:user', 'age', 1);
    await assert.rejects(client.multi().del('node:user').del('node:tags').exec(), WatchError);

    const { promise: heard, resolve: hear } = Promise.withResolvers();
    await subscriber.subscribe('node:news', hear);
    await client.publish('node:news', 'hello');
    assert.equal(await heard, 'hello');
  },

  async cluster() {
    const cluster = createCluster({ rootNodes: [{ socket: { host: hosts[1], port: clusterPort } }] });
    await cluster.connect();
    assert.deepEqual(cluster.masters.map((node) => node.host), ['torc.test']);
    const keys = times(100, (i) => `node:cluster:${i}`);
    await Promise.all(keys.map((key) => cluster.set(key, key)));
    assert.deepEqual(await Promise.all(keys.map((key) => cluster.get(key))), keys);
  },
});
