// BullMQ.
import assert from 'node:assert/strict';
import { FlowProducer, Queue, QueueEvents, Worker } from 'bullmq';

const at = (daemon) => ({ connection: { host: '127.0.0.1', port: Number(process.env.BASE_PORT) + daemon } });
const queue = new Queue('paint', at(0)).setMaxListeners(0);
const events = new QueueEvents('paint', at(1)).setMaxListeners(0);
await events.waitUntilReady();

const done = [];
async function paint(job) {
  if (job.name === 'hopeless' || (job.name === 'retried' && job.attemptsMade === 0)) throw new Error('no paint');
  await job.updateProgress(50);
  done.push(job.name);
  return job.name === 'parent' ? Object.values(await job.getChildrenValues()) : job.name;
}
const results = (jobs) => Promise.all(jobs.map((job) => job.waitUntilFinished(events)));

const first = [await queue.add('low', {}, { priority: 9 }), await queue.add('high', {}, { priority: 1 })];
new Worker('paint', paint, at(1));
await results(first);
assert.deepEqual(done, ['high', 'low']);

new Worker('paint', paint, { ...at(2), concurrency: 5 });
const began = Date.now();
assert.deepEqual(await results([await queue.add('delayed', {}, { delay: 1500 })]), ['delayed']);
assert.ok(Date.now() - began >= 1500);
assert.equal((await queue.getWorkers()).length, 2);
assert.deepEqual(await results([await queue.add('retried', {}, { attempts: 2, backoff: 300 })]), ['retried']);
await assert.rejects(results([await queue.add('hopeless', {}, { attempts: 2 })]), /no paint/);
const flow = await new FlowProducer(at(0)).add({ name: 'parent', queueName: 'paint', children: [{ name: 'child', queueName: 'paint' }] });
assert.deepEqual(await results([flow.job]), [['child']]);

const bulk = await queue.addBulk(Array.from({ length: 50 }, (_, i) => ({ name: `plain${i}`, data: {} })));
await results(bulk);
assert.equal(new Set(done).size, done.length);
assert.deepEqual(await queue.getJobCounts('completed', 'failed', 'waiting', 'active'), { completed: 56, failed: 1, waiting: 0, active: 0 });
assert.equal((await queue.clean(0, 100, 'completed')).length, 56);
await queue.obliterate();
process.exit(0);
