// node-redis counts: node_redis.mjs KEY.
import { count } from './journal.mjs';
import { client } from './manual_node_redis.mjs';

await count(() => client.incr(process.argv[2]));
