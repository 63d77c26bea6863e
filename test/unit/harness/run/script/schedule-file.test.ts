/** Schedules of faults from a file: their format, errors in it, and schedules that come from earlier runs. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { UsageError } from '../../../../../harness/base/errors.ts';
import type { Json } from '../../../../../harness/base/json.ts';
import { createRandom } from '../../../../../harness/base/random.ts';
import { buildSchedule } from '../../../../../harness/run/script/schedule.ts';
import {
  groupByFamily,
  readSchedule,
  formatSchedule,
} from '../../../../../harness/run/script/schedule-file.ts';
import { faults } from '../../../../../nemesis/index.ts';
import { temporaryDirectory } from '../../../../support/e2e/cli.ts';
import { abilitiesNamed } from '../../../../support/fake-cluster.ts';

const NODES = ['n1', 'n2', 'n3'];

describe('faults from a file', () => {
  const scratch = temporaryDirectory();
  after(() => scratch.remove());
  const file = join(scratch.path, 'faults.json');
  const runtime = { name: 'limited', abilities: abilitiesNamed('kill', 'cut', 'pause', 'delay', 'clock') };
  const environment = { families: faults, runtime, nodes: NODES, timeLimitMs: 10_000 };

  function read(text: string): ReturnType<typeof readSchedule> {
    writeFileSync(file, text);
    return readSchedule(file, environment);
  }
  const readAll = (...given: readonly Json[]): ReturnType<typeof readSchedule> => read(JSON.stringify(given));

  it('should read times as numbers and as durations, and triggers', () => {
    const kill = { family: 'kill', kind: 'leader' };
    assert.deepEqual(
      readAll(
        { ...kill, start: '1.5s', lastsMs: 200 },
        { ...kill, start: 1, end: '2s' },
        { ...kill, trigger: { state: 'new-leader', nth: 2 } },
      ),
      [
        { ...kill, start: 1500, lastsMs: 200 },
        { ...kill, start: 1, end: 2000 },
        { ...kill, trigger: { state: 'new-leader', nth: 2 } },
      ],
    );
  });

  it('should draw missing parts from the seed, and nothing else', () => {
    const given = readAll(
      { family: 'slow-link', kind: 'one', start: 0, parameters: { delayMs: 321 } },
      { family: 'kill', kind: 'one', start: 100, lastsMs: 50 },
      { family: 'clock', kind: 'jump', aim: 'n2', trigger: { operations: 5 }, lastsMs: 70 },
    );
    const drawn = (seed: string): ReturnType<typeof buildSchedule> =>
      buildSchedule(given, faults, NODES, createRandom(seed), 10_000);
    assert.deepEqual(drawn('1'), drawn('1'));
    assert.notDeepEqual(drawn('1'), drawn('2'));
    const [slow, kill, clock] = drawn('1');
    assert.equal((slow.plan.parameters as { delayMs: number }).delayMs, 321);
    assert.deepEqual([slow?.start, slow?.end, kill?.start, kill?.end], [0, 10_000, 100, 150]);
    assert.deepEqual([clock?.trigger, clock?.start, clock?.end], [{ operations: 5 }, 0, 70]);
    assert.deepEqual((clock.plan.parameters as { nodes: string[] }).nodes, ['n2']);
    assert.deepEqual(
      groupByFamily(given, faults).map(({ family, kinds }) => `${family.name}:${kinds.join('+')}`),
      ['kill:one', 'slow-link:one', 'clock:jump@n2'],
    );
  });

  it('should read what it has written', () => {
    const happened = [
      { family: 'kill', kind: 'n1', parameters: ['n1'], start: 12, end: 80 },
      { family: 'partition', kind: 'one', parameters: [{ from: 'n1', to: 'n2' }], start: 90 },
    ];
    assert.deepEqual(read(formatSchedule(happened)), happened);
    assert.deepEqual(read(formatSchedule([])), []);
  });

  const start = 0;
  const refused: readonly (readonly [Json, RegExp])[] = [
    [
      { family: 'earthquake', kind: 'x', start },
      /faults\.json: \[0\]\.family: there is no fault "earthquake"; expected one of partition/,
    ],
    [{ family: 'kill', kind: 'half', start }, /\[0\]\.kind: "half" is not a node selector/],
    [{ family: 'kill', kind: 'one', aim: 'n1', start }, /\[0\]\.kind: kill chooses its nodes itself/],
    [{ family: 'clock', kind: 'jump', aim: 'n9', start }, /\[0\]\.kind: "n9" is not a node selector/],
    [
      { family: 'disk', kind: 'full', start },
      /\[0\]: the limited runtime cannot inject this fault here \(it lacks: disk-full\)/,
    ],
    [{ family: 'membership', kind: 'leave', start, x: 1 }, /\[0\]: Unrecognized key: "x"/],
    [{ family: 'kill', kind: 'one' }, /\[0\]: a fault needs either a start time \(start\) or a condition/],
    [{ family: 'kill', kind: 'one', start: 'soon' }, /\[0\]\.start: expected milliseconds, or a duration/],
    [{ family: 'kill', kind: 'one', start: 5, end: 5 }, /\[0\]\.end: must be later than start/],
    [
      { family: 'kill', kind: 'one', start, end: 5, lastsMs: 5 },
      /\[0\]\.end: cannot be combined with lastsMs/,
    ],
    [{ family: 'kill', kind: 'one', start: '10s' }, /\[0\]\.start: must be before the end of the test/],
    [
      { family: 'kill', kind: 'one', trigger: { state: 'dawn' } },
      /\[0\]\.trigger: expected \{ operations: n \}/,
    ],
    [
      { family: 'kill', kind: 'one', trigger: { operations: 1 }, end: 5 },
      /\[0\]\.end: a fault with a trigger has/,
    ],
    [
      { family: 'kill', kind: 'one', trigger: { point: 'x', node: 'n9' } },
      /\[0\]\.trigger\.node: expected "leader" or one of n1, n2, n3/,
    ],
    [
      { family: 'kill', kind: 'one', start, parameters: 3 },
      /\[0\]\.parameters: expected a list, got a number; example parameters for this fault type: \["n\d"\]/,
    ],
    [
      { family: 'slow-link', kind: 'one', start, parameters: { delay: 3 } },
      /\[0\]\.parameters\.delay: there is no such parameter/,
    ],
    [
      { family: 'slow-link', kind: 'one', start, parameters: { delayMs: '3' } },
      /\[0\]\.parameters\.delayMs: expected a number, got a string/,
    ],
    [{ family: 'kill', kind: 'leader', start, until: 'election' }, /\[0\]\.until: .*failover.*new-leader/],
    [
      { family: 'kill', kind: 'leader', start, until: 'failover', end: 9000 },
      /\[0\]\.end: a fault with until has no fixed end; use lastsMs/,
    ],
    [
      { family: 'kill', kind: 'leader', trigger: { operations: 5 }, until: 'failover' },
      /\[0\]\.until: cannot be combined with a trigger/,
    ],
  ];
  for (const [given, message] of refused) {
    it(`should refuse ${JSON.stringify(given)} and name the mistake with its place`, () => {
      assert.throws(
        () => readAll(given),
        (error) => {
          assert.ok(error instanceof UsageError);
          assert.match(error.message, message);
          return true;
        },
      );
    });
  }

  it('should read a fault that lasts until an event, and write it again', () => {
    const held = { family: 'kill', kind: 'leader', start: 1000, until: 'failover', lastsMs: 500 };
    assert.deepEqual(read(formatSchedule(readAll(held))), [held]);
  });

  it('should refuse a file that is missing, or has no JSON, or no list', () => {
    assert.throws(() => read('{}'), /faults\.json: expected a list of faults/);
    assert.throws(() => read('[{]'), /faults\.json: is not valid JSON/);
    assert.throws(
      () => readSchedule(join(scratch.path, 'none.json'), environment),
      /none\.json: there is no such file/,
    );
  });

  it('should refuse changes of members if the target has fixed members', () => {
    const target = { name: 'fixed' };
    writeFileSync(file, JSON.stringify([{ family: 'membership', kind: 'leave', start }]));
    assert.throws(
      () => readSchedule(file, { ...environment, target }),
      /\[0\]: fixed does not define how to add and remove nodes/,
    );
    assert.equal(readSchedule(file, environment).length, 1);
  });
});
