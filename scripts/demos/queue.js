// The producer and the workers of scripts/demos/queue: queue.js CLUSTER_SCRIPT DIR BASE_PORT COUNT.
const { execFile } = require('node:child_process');
const { setTimeout: sleep } = require('node:timers/promises');
const { promisify } = require('node:util');
const { Queue, Worker } = require('bullmq');
const Redis = require('ioredis');

const [script, dir, basePort, count] = process.argv.slice(2).map((word, i) => (i < 2 ? word : Number(word)));
const BATCH = 50;
const WORKERS = 3;
const PATIENCE_MS = 60_000; // without progress

const cluster = (verb, ...words) => promisify(execFile)(script, [verb, '--dir', dir, '--base-port', String(basePort), ...words]);
const MASTER = 'torc-1'; // one daemon for all clients of the queue
const connection = { name: MASTER, sentinels: [0, 1, 2].map((i) => ({ host: '127.0.0.1', port: basePort + i })), failoverDetector: true };

const accepted = new Set();
const runs = new Map();

// The jobs of a worker that is cut off go to the others once their locks have expired.
function startWorker() {
  const run = async (job) => void runs.set(job.id, (runs.get(job.id) ?? 0) + 1);
  return new Worker('demo', run, { connection, concurrency: 10, lockDuration: 5000, stalledInterval: 2000, maxStalledCount: 10 }).on('error', () => {});
}

async function daemonOfQueue() {
  const client = new Redis(connection).on('error', () => {});
  await client.ping();
  const port = client.stream.remotePort;
  client.disconnect();
  return port - basePort + 1;
}

async function replaceDaemon() {
  while (runs.size < count / 3) await sleep(10);
  const daemon = await daemonOfQueue();
  await cluster('kill', String(daemon));
  console.error(`n${daemon}, the queue's daemon, is killed after ${runs.size} jobs; n4 joins ...`);
  await cluster('add');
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
  const queue = new Queue('demo', { connection }).on('error', () => {});
  for (let i = 0; i < WORKERS; i++) startWorker();
  await Promise.all([produce(queue), replaceDaemon()]);
  await waitForCompletion(queue);
  const lost = [...accepted].filter((id) => !runs.has(id)).length;
  const rows = { accepted: accepted.size, ran: runs.size, lost, 'ran twice': [...runs.values()].filter((times) => times > 1).length };
  for (const [name, number] of Object.entries(rows)) console.log(name.padEnd(10), String(number).padStart(7));
  process.exit(lost === 0 ? 0 : 1);
}

main();
