// What a program tells failover_test. ../README.md describes the lines.
import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

export const note = (word, ...fields) => console.log(['@', word, Date.now(), ...fields].join(' '));

async function attempt(action) {
  const began = Date.now();
  try {
    note('done', began, await action(began));
  } catch (error) {
    note('error', error);
  }
}

export async function count(increment) {
  for (; ; await sleep(100)) await attempt(increment);
}

export async function produce(add) {
  for (; ; await sleep(300)) if (existsSync('adding')) await attempt(add);
}
