// bullmq_load.js PORTS QUEUE JOBS SECONDS: a producer and a worker of BullMQ at each port run empty jobs. Prints how many were
// done, and in how many seconds. It gives up after SECONDS.
const { setTimeout: sleep } = require('node:timers/promises');
const { Queue, Worker } = require('bullmq');

const [portList, name] = process.argv.slice(2);
const [jobs, secondsMax] = process.argv.slice(4).map(Number);
const connections = portList.split(',').map((port) => ({ host: '127.0.0.1', port: Number(port) }));
let added = 0;
let done = 0;

function fail(error) {
  console.error(error.message);
  process.exit(1);
}

async function produce(queue) {
  while (added < jobs) {
    const length = Math.min(100, jobs - added);
    added += length;
    await queue.addBulk(Array.from({ length }, () => ({ name: 'empty', data: {} })));
  }
}

async function main() {
  const queues = connections.map((connection) => new Queue(name, { connection }));
  const workers = connections.map((connection) => new Worker(name, async () => {}, { connection, concurrency: 20 }));
  for (const worker of workers) worker.on('completed', () => done++).on('error', fail);
  await Promise.all([...queues, ...workers].map((each) => each.waitUntilReady()));
  const began = performance.now();
  const seconds = () => (performance.now() - began) / 1000;
  for (const queue of queues) produce(queue).catch(fail);
  while (done < jobs && seconds() < secondsMax) await sleep(10);
  console.log(done, seconds());
  process.exit(0);
}

main().catch(fail);
