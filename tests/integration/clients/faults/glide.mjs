// valkey-glide counts through HAProxy: glide.mjs KEY.
import { setTimeout as sleep } from 'node:timers/promises';
import { count, note } from './journal.mjs';

// It tries only once to make its first connection. Another URL makes Node.js run the module again.
for (let attempt = 0; ; attempt++, await sleep(1000)) {
  const manual = await import(`./manual_glide.mjs?${attempt}`).catch((error) => note('error', error));
  if (manual) await count(() => manual.client.incr(process.argv[2]));
}
