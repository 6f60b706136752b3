// bullmq_load.js PORTS QUEUE JOBS SECONDS: a producer and a worker of BullMQ at each port run jobs that do nothing. Prints how many
// were done, and in how many seconds. It gives up after SECONDS.
// JOBS is a number of plain jobs, which are added at once. Or it is `flows`, `delayed` or `large`: then jobs of that kind are added
// for SECONDS, a little ahead of the workers, and the time counts once the first batch is done.
const { randomBytes } = require('node:crypto');
const { setTimeout: sleep } = require('node:timers/promises');
const { FlowProducer, Queue, Worker } = require('bullmq');

const [portList, name, what] = process.argv.slice(2);
const secondsMax = Number(process.argv[5]);
const connections = portList.split(',').map((port) => ({ host: '127.0.0.1', port: Number(port) }));
const batchJobs = 100;

const plain = () => ({ name: 'empty', data: {} });
const inFlow = () => ({ ...plain(), queueName: name });
const kinds = {
  flows: { jobsEach: 5, make: () => ({ ...inFlow(), children: Array.from({ length: 4 }, inFlow) }) },
  delayed: { make: () => ({ ...plain(), opts: { delay: 20 } }) },
  // Kept, they would take gigabytes of Valkey's memory.
  large: { make: () => ({ name: 'large', data: { text: randomBytes(7500).toString('base64') }, opts: { removeOnComplete: true } }) },
};
const { make, jobsEach = 1 } = kinds[what] ?? { make: plain };
const [jobs, aheadMax] = what in kinds ? [Infinity, 2 * batchJobs * connections.length] : [Number(what), Infinity];
let added = 0;
let done = 0;

function fail(error) {
  console.error(error.message);
  process.exit(1);
}

async function produce(queue) {
  while (added < jobs) {
    while (added - done >= aheadMax) await sleep(2);
    const count = Math.min(batchJobs, jobs - added);
    added += count;
    await queue.addBulk(Array.from({ length: count / jobsEach }, make));
  }
}

async function main() {
  const queues = connections.map((connection) => (what === 'flows' ? new FlowProducer({ connection }) : new Queue(name, { connection })));
  const workers = connections.map((connection) => new Worker(name, async () => {}, { connection, concurrency: 20 }));
  for (const worker of workers) worker.on('completed', () => done++).on('error', fail);
  await Promise.all([...queues, ...workers].map((each) => each.waitUntilReady()));
  let began = performance.now();
  const seconds = () => (performance.now() - began) / 1000;
  for (const queue of queues) produce(queue).catch(fail);
  let doneBefore = 0;
  if (what in kinds) {
    // At first the producers fill the queue, and the workers hardly get a turn.
    while (done < batchJobs) await sleep(10);
    [began, doneBefore] = [performance.now(), done];
  }
  while (done < jobs && seconds() < secondsMax) await sleep(10);
  console.log(done - doneBefore, seconds());
  process.exit(0);
}

main().catch(fail);
