/** A batch engine in virtual time, with the example jobs and those of test/fixtures/batch. */
import assert from 'node:assert/strict';
import { moduleBeside } from '../../../../harness/base/module-url.ts';
import { createRandom } from '../../../../harness/base/random.ts';
import { examples } from '../../../../targets/lib/batch-jobs/index.ts';
import { StoryWorld, valueOf } from '../../../support/targets/story-world.ts';

export const WORKERS = ['n2', 'n3', 'n4', 'n5'];

export let world;
export const actor = (...operation) => world.actor()(...operation);

export async function up(target, variant?) {
  await world?.stop();
  const nodeModule = moduleBeside(import.meta.url, `../../../fixtures/batch/${target.name}`);
  world = await StoryWorld.up({ ...target, nodeModule }, variant);
  await world.sleep(500);
}

/** The job's name is also its id. An example gets 24 lines in 8 splits. */
export function submit(name, settings = {}) {
  const { lines = [...examples[name].generate(createRandom(name), 24)], id = name } = settings;
  const usual = {
    parameters: examples[name]?.parameters.length > 0 ? { iterations: 3 } : {},
    splitBytes: Math.ceil((lines.join().length + 1) / 8),
    deadlineMs: null,
  };
  return actor('submit', { name, lines, ...usual, ...settings }, id);
}

export async function resultOf(id) {
  for (let tries = 1; ; tries++) {
    const completion = await actor('result', null, id);
    if (completion.type === 'ok' || tries === 10) return valueOf(completion);
  }
}

export async function run(name, settings = {}) {
  valueOf(await submit(name, settings));
  return resultOf(settings.id ?? name);
}

export function logged(fields, node = 'n1') {
  const entries = world.cluster.entries(node);
  return entries.filter((entry) => Object.entries(fields).every(([name, value]) => entry[name] === value));
}

export async function until(condition) {
  for (let ms = 0; !(await condition()); ms += 2) {
    assert.ok(ms < 10_000, String(condition));
    await world.sleep(2);
  }
}

export const ask = (path, body = {}, node = 'n1') => world.cluster.call(node, path, body, 5000);
export const linesOf = ({ parts }) => parts.flatMap(({ lines }) => lines).sort();
export const verdict = () => world.verdict('batch-result');
