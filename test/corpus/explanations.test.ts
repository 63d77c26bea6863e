/**
 * Explanations of recorded histories that are not linearizable. Each check of a history must give the same text and
 * data, however busy the machine is. The operations it names must be impossible together, but possible without any one
 * of them.
 */
import assert from 'node:assert/strict';
import { checkLinearizable } from '../../checkers/index.ts';
import { formatDetails } from '../../harness/cli/check/output.ts';
import type { History } from '../../harness/history/operation.ts';
import { createRandom } from '../../harness/base/random.ts';
import { readCorpus, type Recorded } from '../tools/bench/checkers/recorded.ts';
import { whileBusy } from '../support/clock.ts';
import { describeCorpus } from './corpus.ts';

const CHECKS = 8;
/** Entries of a large history. The largest takes as long as all others together. */
const LARGE = 1500;
/** Milliseconds that pass between two looks at the clock. With the larger number, the check starts more threads. */
const LOST_MS = 1;
const LOST_TO_THREADS_MS = 1000;
/** Number of random selections of other operations to add to a core. */
const SELECTIONS = 5;

async function failing(): Promise<readonly Recorded[]> {
  const histories = (await readCorpus()).filter(({ valid }) => !valid);
  assert.ok(histories.length > 40, `only ${histories.length} histories`);
  return histories;
}

function check({ model, init, split }: Recorded, history: History, explain = false) {
  return checkLinearizable(history, { model, init, split, explain, timeoutMs: 1e9 });
}

/** What `splitbrain check` prints, without and with `--json`. */
async function told(recorded: Recorded): Promise<readonly [string, string]> {
  const result = { ...(await check(recorded, recorded.history, true)), tookMs: 0 };
  const { valid } = result;
  const file = { path: recorded.file, format: 'jsonl', notes: [], consistency: 'linearizable' } as const;
  return [formatDetails({ ...file, valid, result }), JSON.stringify(result)];
}

/** Keeps the operations for which `isKept` is true of the index of the invocation. */
function only(history: History, isKept: (invoked: number) => boolean): History {
  const kept = new Map<number | 'nemesis', boolean>();
  return history.filter(({ type, process, index }) => {
    if (type === 'invoke') kept.set(process, isKept(index));
    return kept.get(process) === true;
  });
}

/** The history up to `end`, in which only the operations of `core` are known to have taken effect. */
function answered(history: History, end: number, core: ReadonlySet<number>): History {
  const invoked = new Map<number | 'nemesis', number>();
  return history.slice(0, history.findIndex(({ index }) => index === end) + 1).filter((entry) => {
    if (entry.type === 'invoke') invoked.set(entry.process, entry.index);
    return entry.type !== 'ok' || core.has(invoked.get(entry.process) ?? -1);
  });
}

describeCorpus('explanations', {
  'should be the same every time': async () => {
    for (const recorded of (await failing()).filter(({ history }) => history.length < LARGE)) {
      const idle = await told(recorded);
      for (let number = 1; number < CHECKS; number++) {
        const again = await whileBusy((LOST_MS * number) / CHECKS, `${number}`, () => told(recorded));
        assert.deepEqual(again, idle, recorded.file);
      }
    }
  },

  'should be the same for many keys, whichever threads find them': async () => {
    for (const recorded of (await failing()).filter(({ history }) => history.length >= LARGE)) {
      const idle = await told(recorded);
      for (const lostMs of [LOST_MS, LOST_TO_THREADS_MS]) {
        assert.deepEqual(await whileBusy(lostMs, recorded.file, () => told(recorded)), idle, recorded.file);
      }
    }
  },

  'should name operations that are impossible together, and none that can be left out': async () => {
    for (const recorded of await failing()) {
      const { history, file } = recorded;
      for (const { valid, core, coreIsMinimal, prefix } of (await check(recorded, history, true)).keys) {
        if (valid !== false) continue;
        const members = core.map(({ invoked }) => invoked);
        const told = `${file}: ${core.map(({ text }) => text).join('; ')}`;
        assert.ok(coreIsMinimal && prefix?.exact, told);
        assert.ok(members.length > 0 && members.length <= 4, told);
        const alone = only(history, (invoked) => members.includes(invoked));
        assert.equal((await check(recorded, alone)).valid, false, `${told} are possible`);
        for (const left of members) {
          const rest = new Set(members.filter((member) => member !== left));
          const { valid: isPossible } = await check(recorded, answered(history, prefix.end, rest));
          assert.equal(isPossible, true, `${told}: ${left} can be left out`);
        }
      }
    }
  },

  'should name operations that no selection of the others makes possible': async () => {
    // Not for locks: without a release, the operations after it may be impossible.
    for (const recorded of (await failing()).filter(({ model }) => model !== 'mutex')) {
      const { history, file } = recorded;
      const { keys } = await check(recorded, history, true);
      const members = new Set(keys.flatMap(({ core }) => core.map(({ invoked }) => invoked)));
      for (let number = 0; number < SELECTIONS; number++) {
        const random = createRandom(`${file} ${number}`);
        const some = only(history, (invoked) => members.has(invoked) || random.chance(0.5));
        assert.equal((await check(recorded, some)).valid, false, `${file}, selection ${number}`);
      }
    }
  },
});
