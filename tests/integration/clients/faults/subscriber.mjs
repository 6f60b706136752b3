// ioredis hears what messages.py publishes.
import { note } from './journal.mjs';
import { listen } from './manual_ioredis.mjs';

const subscriber = listen('news', (began) => note('done', began)).on('error', (error) => note('error', error));
subscriber.options.connectionName = 'subscriber'; // by which the test tells it from the connections to Sentinels
