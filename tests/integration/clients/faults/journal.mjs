// What a program tells failover_test. ../README.md describes the lines.
import { existsSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

export const note = (word, ...fields) => console.log(['@', word, Date.now(), ...fields].join(' '));

async function attempt(action) {
  const began = Date.now();
  try {
    note('done', began, await action(began));
    return began;
  } catch (error) {
    note('error', error);
  }
}

export async function count(increment) {
  for (; ; await sleep(200)) await attempt(increment);
}

export async function produce(queue, add) {
  for (const added = []; ; await sleep(400)) {
    const ran = readFileSync(`${queue}.log`, 'utf8');
    const hasRoom = added.length < 3 || added.slice(-3).some((began) => ran.includes(` ${began}\n`));
    const began = hasRoom && existsSync('adding') && (await attempt(add));
    if (began) added.push(began);
  }
}
