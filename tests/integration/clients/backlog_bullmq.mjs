// BullMQ removes a backlog in one script: backlog_bullmq.mjs PORT JOBS.
import assert from 'node:assert/strict';
import { Queue, Worker } from 'bullmq';
import { Redis } from 'ioredis';

const [port, jobs] = process.argv.slice(2).map(Number);
const at = (daemon) => ({ connection: { host: '127.0.0.1', port: port + daemon } });
const queue = new Queue('backlog', at(0));
const other = new Queue('backlog', at(1));
const redis = new Redis(at(0).connection);

// Each chunk is written as BullMQ would leave it, which takes a small part of the time of adding and running each job.
async function fill(state) {
  for (let first = 0; first < jobs; first += 1000) {
    await redis.eval(
      `for id = ARGV[2], ARGV[3] do
         redis.call('HSET', 'bull:backlog:old' .. id, 'name', 'paint', 'data', '{}', 'opts', '{}', 'timestamp', 1)
         if ARGV[1] == 'wait' then redis.call('LPUSH', KEYS[1], 'old' .. id) else redis.call('ZADD', KEYS[1], id, 'old' .. id) end
       end`,
      1, `bull:backlog:${state}`, state, first + 1, Math.min(first + 1000, jobs));
  }
  assert.equal(await queue.getJobCountByTypes(state), jobs);
}

async function removes(what, state, left, remove) {
  await fill(state);
  const began = Date.now();
  await remove();
  console.log(`${what} took ${(Date.now() - began) / 1000} s`);
  assert.equal(await queue.getJobCountByTypes(state), left);
  assert.equal(await redis.exists('bull:backlog:old1', `bull:backlog:old${jobs - 10}`), 0);
}

await removes('drain', 'wait', 0, () => other.drain());
await removes('clean', 'completed', 0, async () => assert.equal((await other.clean(0, jobs, 'completed')).length, jobs));
await removes('the trim', 'completed', 10, async () => {
  await queue.add('last', {}, { removeOnComplete: 10 });
  const worker = new Worker('backlog', async () => {}, { ...at(1), lockDuration: 600_000 });
  await new Promise((resolve, reject) => worker.on('completed', resolve).on('error', reject));
});
process.exit(0);
