// BullMQ on full disks. `fill` adds jobs until one is refused, and prints how many were not; `work COUNT` runs them.
// The worker keeps completed jobs, as it does by default, so it frees no room.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { Queue, Worker } from 'bullmq';

const at = (daemon) => ({ connection: { host: '127.0.0.1', port: Number(process.env.BASE_PORT) + daemon } });
const queue = new Queue('heavy', at(0));
// A program may start while the disks are full, and its queue then fails to store its settings.
queue.on('error', (error) => assert.match(error.message, /DISKFULL/));

async function fill() {
  let accepted = 0;
  await assert.rejects(async () => {
    for (; ; accepted++) await queue.add('heavy', { number: accepted, load: randomBytes(75_000).toString('base64') });
  }, /DISKFULL/);
  console.log(String(accepted));
}

async function work(accepted) {
  const done = new Set();
  const worker = new Worker('heavy', async (job) => void done.add(job.data.number), { ...at(1), concurrency: 5 });
  worker.on('error', (error) => console.log(error.message));
  const began = Date.now();
  while ((await queue.getCompletedCount()) < accepted && Date.now() - began < 180_000) await sleep(200);
  assert.deepEqual(await queue.getJobCounts('completed', 'failed', 'waiting', 'active'), { completed: accepted, failed: 0, waiting: 0, active: 0 });
  assert.equal(done.size, accepted);
}

await (process.argv[2] === 'fill' ? fill() : work(Number(process.argv[3])));
process.exit(0);
