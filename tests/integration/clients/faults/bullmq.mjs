// BullMQ: bullmq.mjs work | listen | add.
import { note, produce } from './journal.mjs';
import { events, queue, worker } from './manual_bullmq.mjs';

const noteError = (error) => note('error', error);
if (process.argv[2] === 'work') {
  worker('jobs', async ({ data }) => {
    note('done', data.began);
    return data.began;
  }).on('error', noteError);
} else if (process.argv[2] === 'listen') {
  events('jobs').on('completed', ({ returnvalue }) => note('done', returnvalue)).on('error', noteError);
} else {
  const jobs = queue('jobs').on('error', noteError);
  await jobs.add('later', {}, { delay: 3600000 }); // it sets how long the worker blocks
  await produce('BullMQ', async (began) => (await jobs.add('job', { began })).id);
}
