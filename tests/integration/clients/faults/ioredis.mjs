// ioredis counts: ioredis.mjs KEY.
import { count, note } from './journal.mjs';
import { connect } from './manual_ioredis.mjs';

// It sends a command again in silence, so a closed connection counts as an error.
const client = connect().on('error', (error) => note('error', error)).on('close', () => note('error', 'closed'));
await count(() => client.incr(process.argv[2]));
