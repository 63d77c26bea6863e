/**
 * The kinds of `crash-point` for external systems: a node is killed inside a sync, rename or unlink. Few such crashes
 * do harm, so they repeat while the fault lasts. Confirmed when a node was seen inside the call, and then down.
 *
 * Nearly all syncs are those of one log. So traps skip each file at which a node has crashed, until no other is left.
 */
import { z } from 'zod';
import { type Random, createRandom } from '../../harness/base/random.ts';
import { settleAll } from '../../harness/base/settle.ts';
import type { Confirmation, FaultLedger } from '../../harness/cluster/fault.ts';
import {
  type FileCall,
  type Interception,
  type Trap,
  filePattern,
} from '../../harness/cluster/file-calls.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { AIMED, drawAimAtLeader, findVictims } from '../common/aim.ts';
import { confirmAnswering, isDown, maskedBecause } from '../common/confirm.ts';
import { defineFamily, mapValues, namedPlan, perRun } from '../common/family.ts';
import { ALIVE, countTakedowns, createOutage, isInOutage, noteStarting } from '../common/outage.ts';
import { RepeatingFault } from '../common/repeating-fault.ts';

const CALLS: Readonly<Record<string, FileCall>> = {
  'at-sync': 'sync',
  'at-rename': 'rename',
  'at-unlink': 'unlink',
};
const TRAP_WAIT_MS = 1000;
const POLL_MS = 10;
/** A commit often takes several calls, so a trap must not always catch the first. */
const NTH = [1, 1, 2, 2, 3, 4];
/** The time from a restart to the next trap. Without any, the node may die while it recovers. */
const RESTS_MS = [0, 300, 700, 1500];
const DEATHS_SHOWN = 5;

/** The patterns of the files that traps pass over. Short faults continue where earlier ones have ended. */
const usedFiles = perRun(() => new Map<FileCall, string[]>());

interface Plan {
  readonly nodes: readonly NodeId[];
  readonly call: FileCall;
  /** A part of the file's path. Empty for any file. */
  readonly file: string;
  /** The number of the call at which the node is killed. If undefined, each trap picks one. */
  readonly nth: number | undefined;
  readonly random: Random;
}

interface Death {
  readonly node: NodeId;
  readonly file: string;
}

class CrashesAtCall extends RepeatingFault<Plan> {
  readonly #outage = createOutage(this.ledger);
  readonly #deaths: Death[] = [];
  /** Whether a trap for all files has caught nothing. The call is rare then, so later traps take the first one. */
  #isRare = false;
  #isOver = false;

  async conclude(): Promise<Confirmation & { readonly nodes: readonly NodeId[] }> {
    this.#isOver = true;
    await this.stop();
    return { ...(await this.confirm()), nodes: [...new Set(this.#deaths.map(({ node }) => node))] };
  }

  protected async step(): Promise<void> {
    const { call, file, random } = this.plan;
    const isAnyFile = file === '';
    const skipped = isAnyFile ? usedFiles(this.ledger).getOrInsert(call, []) : [];
    const nth = this.plan.nth ?? (this.#isRare ? 1 : random.pick(NTH));
    const death = await this.#killInTrap({ effect: 'trap', call, nth, except: [...skipped], only: file });
    if (death === undefined) {
      this.#isRare ||= skipped.length === 0;
      // Allows one of the skipped files again, unless the trap was cut short by the end of the fault.
      if (!this.#isOver && skipped.length > 0) skipped.splice(random.int(skipped.length), 1);
      return;
    }
    skipped.push(filePattern(death.file));
    this.#deaths.push(death);
    const started = this.#outage.end([death.node]);
    noteStarting([death.node], started, this.ledger);
    await started;
    await this.loop.pause(random.pick(RESTS_MS));
  }

  protected confirm(): Promise<Confirmation> {
    const { nodes, call } = this.plan;
    const deaths = this.#deaths.map(
      ({ node, file }) => `${node} died in the ${call} of ${file || 'its files'}`,
    );
    const { failure } = this.loop;
    if (deaths.length === 0)
      return Promise.resolve(failure ?? maskedBecause(`no ${call} of ${nodes.join(' ')} was caught`));
    const earlier = deaths.length > DEATHS_SHOWN ? `${deaths.length} crashes, ending with: ` : '';
    const evidence = earlier + deaths.slice(-DEATHS_SHOWN).join(', ');
    if (failure === undefined) return Promise.resolve({ confirmed: true, evidence });
    return Promise.resolve({ confirmed: false, evidence: `${evidence}; then: ${failure.evidence}` });
  }

  protected async restore(): Promise<Confirmation> {
    await this.#outage.end(this.plan.nodes);
    return confirmAnswering(this.plan.nodes, this.ledger);
  }

  /** Sets the trap for each node, and kills the first that it catches. */
  async #killInTrap(trap: Trap): Promise<Death | undefined> {
    const { ledger } = this;
    const traps: ArmedTrap[] = [];
    const arm = async (node: NodeId): Promise<void> => {
      const takedownsBefore = countTakedowns(node, ledger);
      const interception = await ledger.cluster.fileCalls.intercept(node, trap);
      traps.push({ node, takedownsBefore, interception });
    };
    try {
      await settleAll(this.plan.nodes.filter((node) => !isInOutage(node, ledger)).map(arm));
      // The trap for a given `nth` stays until the fault ends, because a new trap would count from 1 again.
      const patienceMs = this.plan.nth === undefined ? TRAP_WAIT_MS : Infinity;
      const caught = await this.loop.poll(patienceMs, POLL_MS, () => findCaught(traps, ledger));
      if (caught === undefined) return undefined;
      await this.#outage.begin([caught.node], ALIVE, (node) => ledger.cluster.kill(node));
      if (!(await isDown(caught.node, ledger.cluster))) throw new Error(`${caught.node} survived its kill`);
      return caught;
    } finally {
      await settleAll(traps.map(({ interception }) => interception.end()));
    }
  }
}

interface ArmedTrap {
  readonly node: NodeId;
  readonly interception: Interception;
  readonly takedownsBefore: number;
}

/** Leaves out a node that another fault has killed meanwhile. */
async function findCaught(traps: readonly ArmedTrap[], ledger: FaultLedger): Promise<Death | false> {
  for (const { node, interception, takedownsBefore } of traps) {
    const { count, file } = await interception.met();
    if (count > 0 && countTakedowns(node, ledger) === takedownsBefore) return { node, file };
  }
  return false;
}

export const crashesAtCalls = defineFamily({
  name: 'crash-point',
  summary: '',
  kinds: mapValues(CALLS, (call) => `repeatedly crashes a node of an external system as it ${call}s a file`),
  needs: ['call-trap', 'kill'],
  /** The seed decides the pauses, and which calls are fatal unless `file` is not empty or `nth` is not 0. */
  parameters: z.strictObject({
    ...AIMED,
    seed: z.number(),
    file: z.string().exactOptional(),
    nth: z.int().nonnegative().exactOptional(),
  }),
  draw: (_, nodes, random, aim) => ({
    ...drawAimAtLeader(nodes, random, aim),
    seed: random.int(2 ** 30),
    file: '',
    nth: 0,
  }),

  async aim(plan, ledger) {
    const nodes = await findVictims(plan.parameters, ledger);
    if (typeof nodes === 'string') return nodes;
    const call = CALLS[plan.kind];
    const { seed, file = '' } = plan.parameters;
    const nth = plan.parameters.nth === 0 ? undefined : plan.parameters.nth;
    const crashes = new CrashesAtCall({ nodes, call, file, nth, random: createRandom(String(seed)) }, ledger);
    return crashes.toFault({
      description: `${nodes.join(' ')} killed in ${call}s and restarted`,
      effect: { stops: true },
      nodes,
      named: namedPlan(plan, nodes),
      conclude: () => crashes.conclude(),
    });
  },
});
