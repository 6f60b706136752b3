// The producer and the workers of scripts/demos/queue: queue.js CLUSTER_SCRIPT DIR BASE_PORT COUNT.
const { execFile } = require('node:child_process');
const { setTimeout: sleep } = require('node:timers/promises');
const { promisify } = require('node:util');
const { Queue, Worker } = require('bullmq');

const [script, dir, basePort, count] = process.argv.slice(2).map((word, i) => (i < 2 ? word : Number(word)));
const BATCH = 50;
const PATIENCE_MS = 60_000; // without progress

const cluster = (verb, ...words) => promisify(execFile)(script, [verb, '--dir', dir, '--base-port', String(basePort), ...words]);
const at = (daemon) => ({ connection: { host: '127.0.0.1', port: basePort + daemon - 1 } });

const accepted = new Set();
const runs = new Map();

// The jobs of a worker that is cut off go to the others once their locks have expired.
function workAt(daemon) {
  const run = async (job) => void runs.set(job.id, (runs.get(job.id) ?? 0) + 1);
  return new Worker('demo', run, { ...at(daemon), concurrency: 10, lockDuration: 5000, stalledInterval: 2000, maxStalledCount: 10 }).on('error', () => {});
}

async function replaceDaemon(itsWorker) {
  while (runs.size < count / 3) await sleep(10);
  await cluster('kill', '2');
  console.error(`n2 is killed after ${runs.size} jobs; n4 joins ...`);
  itsWorker.disconnect();
  await cluster('add');
  workAt(4);
}

// A job has an id of its own, so a batch can be sent again after an error.
async function produce(queue) {
  for (let first = 0; first < count; ) {
    const ids = Array.from({ length: Math.min(BATCH, count - first) }, (_, i) => `job${first + i}`);
    try {
      await queue.addBulk(ids.map((jobId) => ({ name: 'empty', data: {}, opts: { jobId } })));
    } catch (error) {
      console.error(`sent again after: ${error.message}`);
      await sleep(100);
      continue;
    }
    for (const id of ids) accepted.add(id);
    first += ids.length;
  }
}

async function waitForCompletion(queue) {
  for (let completed = 0, since = Date.now(); completed < count && Date.now() - since < PATIENCE_MS; await sleep(200)) {
    const now = await queue.getCompletedCount().catch(() => completed);
    if (now > completed) [completed, since] = [now, Date.now()];
  }
}

async function main() {
  const queue = new Queue('demo', at(1));
  const workers = [1, 2, 3].map(workAt);
  await Promise.all([produce(queue), replaceDaemon(workers[1])]);
  await waitForCompletion(queue);
  const lost = [...accepted].filter((id) => !runs.has(id)).length;
  const rows = { accepted: accepted.size, ran: runs.size, lost, 'ran twice': [...runs.values()].filter((times) => times > 1).length };
  for (const [name, number] of Object.entries(rows)) console.log(name.padEnd(10), String(number).padStart(7));
  process.exit(lost === 0 ? 0 : 1);
}

main();
