// The rows of scripts/bench-queues that need a client library: queue_load.js ROW PORTS SECONDS JOBS PID...
const { readFileSync } = require('node:fs');
const { connect } = require('node:net');
const { setTimeout: sleep } = require('node:timers/promises');
const { Queue, Worker } = require('bullmq');
const Redis = require('ioredis');

const [row, portList, seconds, jobs, ...pids] = process.argv.slice(2);
const ports = portList.split(',').map(Number);
const at = (i) => ({ host: '127.0.0.1', port: ports[i % ports.length] });
const times = (count, make) => Array.from({ length: count }, (_, i) => make(i));

async function stream() {
  await new Redis(at(0)).xgroup('CREATE', 'stream', 'workers', '$', 'MKSTREAM');
  let added = 0;
  let done = 0;
  times(50, async (i) => {
    for (const client = new Redis(at(i)); ; added++) await client.xadd('stream', '*', 'job', 'empty');
  });
  times(50, async (i) => {
    for (const client = new Redis(at(i)); ; done++) {
      const [[, [[id]]]] = await client.xreadgroup('GROUP', 'workers', `w${i}`, 'COUNT', 1, 'BLOCK', 0, 'STREAMS', 'stream', '>');
      await client.xack('stream', 'workers', id);
    }
  });
  await sleep(seconds * 1000);
  return `${Math.round(added / seconds)} added and ${Math.round(done / seconds)} acknowledged a second`;
}

async function wakeup() {
  const [producer, worker] = times(2, (i) => new Redis(at(i)));
  const delays = [];
  for (const end = Date.now() + seconds * 1000; Date.now() < end; ) {
    const popped = worker.brpop('wakeup', 0).then(() => performance.now());
    await sleep(10);
    const began = performance.now();
    await producer.lpush('wakeup', 'job');
    delays.push((await popped) - began);
  }
  delays.sort((a, b) => a - b);
  const quantile = (share) => delays[Math.floor(share * delays.length)].toFixed(1);
  return `p50 ${quantile(0.5)} ms, p99 ${quantile(0.99)} ms, of ${delays.length}`;
}

// In hundredths of a second.
function cpuTicksOf(pid) {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').pop().split(' ');
  return Number(fields[11]) + Number(fields[12]);
}

async function idle() {
  const results = [];
  for (const keys of [1, 5000]) {
    const sockets = [];
    for (let i = 0; i < 5000; i++) {
      await new Promise((connected) => sockets.push(connect(at(i), connected)));
      sockets[i].write(`BRPOP idle${i % keys} 0\r\n`);
    }
    await sleep(3000);
    const before = pids.map(cpuTicksOf);
    await sleep(seconds * 1000);
    results.push(`${pids.map((pid, i) => ((cpuTicksOf(pid) - before[i]) / seconds).toFixed(1)).join(', ')} % of a core on ${keys} keys`);
    for (const socket of sockets) socket.destroy();
  }
  return results.join('; ');
}

async function bullmq() {
  const queue = new Queue('bench', { connection: at(0) });
  let done = 0;
  times(3, (i) => new Worker('bench', async () => {}, { connection: at(i), concurrency: 20 }).on('completed', () => done++));
  const began = performance.now();
  for (let first = 0; first < jobs; first += 100) await queue.addBulk(times(Math.min(100, jobs - first), () => ({ name: 'empty', data: {} })));
  while (done < jobs) await sleep(10);
  return `${Math.round((jobs * 1000) / (performance.now() - began))} jobs a second`;
}

({ stream, wakeup, idle, bullmq })[row]().then((result) => {
  console.log(`${row}: ${result}`);
  process.exit(0);
});
