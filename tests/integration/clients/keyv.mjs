// Keyv with its Redis store: keyv.mjs PORT
import assert from 'node:assert/strict';
import KeyvRedis from '@keyv/redis';
import Keyv from 'keyv';
import { times, urls } from './checks.mjs';

const [cache, other, neighbour] = ['keyv', 'keyv', 'neighbour'].map((namespace, i) => new Keyv(new KeyvRedis(urls[i]), { namespace }));
const entries = times(20, (i) => ({ key: `user:${i}`, value: { number: i }, ttl: i % 2 ? 60000 : undefined }));
const keys = entries.map((entry) => entry.key);

await cache.setMany(entries);
assert.deepEqual(await other.get(keys), entries.map((entry) => entry.value));
await other.delete(keys.slice(0, 2));
assert.deepEqual(await cache.hasMany(keys.slice(0, 3)), [false, false, true]);
await neighbour.set('kept', 1);
await cache.clear();
assert.deepEqual(await other.get(keys), keys.map(() => undefined));
assert.equal(await neighbour.get('kept'), 1);
process.exit(0);
