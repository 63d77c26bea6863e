/**
 * The main phase of a run: the clients work while the loop plays the run's script, and then go on until the system has
 * recovered. This file gives the loop its load, and awaits the script's conditions on the system.
 */
import { type Json, isJsonObject } from '../../base/json.ts';
import { createRandom } from '../../base/random.ts';
import { Bell, NANOS_PER_MS, formatDuration, whenAborted } from '../../base/time.ts';
import type { FaultPlan } from '../../cluster/fault.ts';
import { isSteppable } from '../../generator/steppable.ts';
import { RECOVERY } from '../../history/recovery.ts';
import type { NodeId } from '../../node/program.ts';
import { watchNodes } from '../cluster-watchers.ts';
import { createGenerator } from '../operations.ts';
import { compileSchedule, compileSteps } from '../script/compile.ts';
import type { ScriptedFault, SystemCondition } from '../script/script.ts';
import type { LiveRun } from './live-run.ts';
import { BurstLoad, TEAM_SIZE } from '../../steps/run/burst-load.ts';
import type { Load } from './load.ts';
import { SparseLoad } from '../../steps/run/sparse-load.ts';
import { SteadyLoad } from './steady-load.ts';
import { Holds } from './loop/holds.ts';
import { type Director, Loop } from './loop/loop.ts';
import { Recovery } from './loop/recovery.ts';
import { Steps } from '../../steps/run/conditions.ts';
import { awaitTrigger } from './loop/triggers.ts';
import { followSides } from './sides.ts';

/** Stalls prolong a run by at most this multiple of its time limit, or by the recovery limit if that is more. */
const EXTENSION_FACTOR_MAX = 2;
/** The length of an overtime, as a share of the time limit. A verdict needs service for a smaller share than this. */
const OVERTIME_SHARE = 0.5;
/** The main phase ends at a multiple of this time. */
const ALIGNMENT_NS = 10_000;
/** A first response within this time does not delay the script of an application that starts cold. */
const COLD_START_GRACE_MS = 500;

/** A wait for recovery. `behindNs` is how far the script's clock was behind the test's when the stall was noticed. */
type RecoveryWait =
  | { readonly after: 'stall'; readonly stallMs: number; readonly behindNs: number }
  | { readonly after: 'script'; readonly endMs: number };

export class MainPhase implements Director {
  readonly #run: LiveRun;
  readonly #loop: Loop;
  /** Rings when the clients must stop. */
  readonly #stopped = new Bell();
  readonly #load: Load;
  readonly #holds: Holds;
  readonly #steps: Steps;
  readonly #recovery: Recovery;
  /** The time that stalls have cost so far. */
  #lostMs = 0;

  constructor(run: LiveRun) {
    this.#run = run;
    this.#loop = new Loop(run);
    this.#load = chooseLoad(run, this.#stopped);
    this.#holds = new Holds(run, this.#load, this.#loop.clock.ended);
    this.#steps = new Steps(run, this.#load, this.#holds, this.#loop.clock);
    this.#recovery = new Recovery(run);
  }

  async perform(): Promise<void> {
    const run = this.#run;
    const { plan, schedule, operations, observer, mainPhaseTimeUp } = run.request;
    const stop = (): void => this.#stopped.ring();
    this.#connectEndSignals();
    // A fixed list of operations, as in a shrunk repro, replaces the steps that once chose them.
    const steps = operations === undefined ? plan.steps : undefined;
    if (steps === undefined) run.findLimitMs = () => this.#findEndMs();
    observer.live(() => run.liveCounts());
    watchForExits(run, this.#stopped);
    followSides(run);

    // A run whose operations have run out ends with its last fault.
    const allHealed = Promise.all(schedule.map(({ id }) => this.#loop.awaitMoment('healed', id)));
    const work = this.#load.run?.();
    if (work !== undefined) run.spawn(work.then(() => allHealed).then(stop));
    const stalls = this.#healStalls();
    run.spawn(stalls);
    const script = steps
      ? compileSteps(schedule, steps, run.pacing)
      : compileSchedule(schedule, run.isSimulated);
    await this.#loop.play(script, this);
    const endsAtTimeLimit = steps === undefined && !mainPhaseTimeUp?.aborted;
    const endMs = endsAtTimeLimit ? this.#findEndMs() : run.time.now() / NANOS_PER_MS;
    await stalls;
    await this.#awaitLastRecovery(endMs);
    stop();
    run.clients.impatience?.end();
    await run.threads.awaitIdle();
    // A replay from the recorded operations gets here an instant earlier. Rounding up starts both closing phases alike.
    await run.time.sleep((ALIGNMENT_NS - (run.time.now() % ALIGNMENT_NS)) / NANOS_PER_MS);
    run.hasGivenUp ||= run.earlyStopper.tooManyCrashes.aborted;
    if (steps !== undefined) this.#chooseAuditRemoval();
  }

  #connectEndSignals(): void {
    const { clientsStopped, earlyStopper, request } = this.#run;
    const scriptEnded = this.#loop.clock.ended;
    const stopClients = (): void => this.#stopped.ring();
    this.#stopped.addEventListener('abort', () => scriptEnded.ring());
    for (const signal of [clientsStopped, earlyStopper.tooManyCrashes]) whenAborted(signal, stopClients);
    // Without a wait for recovery, the clients stop with the script, even if the nemesis is still busy.
    scriptEnded.addEventListener('abort', () => {
      if (!this.#recovery.canWait) stopClients();
    });
    // A search ends the script early if its budget runs out.
    if (request.mainPhaseTimeUp !== undefined) whenAborted(request.mainPhaseTimeUp, () => scriptEnded.ring());
  }

  awaitCondition(condition: SystemCondition): Promise<unknown> {
    const { clock } = this.#loop;
    const holds = this.#holds;
    switch (condition.for) {
      case 'delay':
        return clock.sleep(Math.max(condition.ms, (condition.failovers ?? 0) * holds.failovers.usualMs));
      case 'trigger':
        return awaitTrigger(this.#run, condition.trigger, holds.pollMs, clock.ended);
      case 'leader':
        return clock.stopDuring(() => holds.awaitLeader(condition));
      case 'takeover':
        return clock.stopDuring(() => holds.holdFault(condition.id, condition.event));
      case 'time-limit':
        return clock.sleepUntil(() => this.#findLimitOnClockMs());
      case 'demands':
        return Promise.resolve();
      default:
        return this.#steps.awaitCondition(condition);
    }
  }

  aim({ plan, aim }: ScriptedFault): FaultPlan {
    const { cluster, ledger, leaders, request } = this.#run;
    if (aim?.at === 'victim')
      return { ...plan, parameters: renameNodes(plan.parameters, cluster.nodes, this.#steps.lineup) };
    if (aim === undefined || plan.kind !== 'leader' || leaders.hasSeenLeader) return plan;
    // The fault is aimed at the leader, but no node has been seen to lead, so another member takes its place.
    const members = ledger.members();
    const node = members[aim.standIn % members.length];
    const part = request.nemesis.find(({ family }) => family.name === plan.family);
    return part?.family.plan(node, members, createRandom(node)) ?? plan;
  }

  /** The time limit on the script's clock. Lost time beyond `toleratedMs` prolongs the run, up to a maximum. */
  #findLimitOnClockMs(): number {
    const { timeLimitMs, toleratedMs = 0, recoveryLimitMs = 0 } = this.#run.request.plan;
    const extensionMaxMs = Math.max(EXTENSION_FACTOR_MAX * timeLimitMs, recoveryLimitMs);
    const extensionMs = Math.min(Math.max(0, this.#lostMs - toleratedMs), extensionMaxMs);
    return timeLimitMs - this.#lostMs + extensionMs;
  }

  /** When the time for faults ends on the test's clock, as far as that is known now. */
  #findEndMs(): number {
    return this.#findLimitOnClockMs() + this.#loop.clock.behindNs / NANOS_PER_MS;
  }

  /** Heals each stall. A plan without `stallMs` keeps the times of its faults, and waits only at the end. */
  async #healStalls(): Promise<void> {
    const run = this.#run;
    const { clock } = this.#loop;
    const recovery = this.#recovery;
    const { stallMs } = run.request.plan;
    if (stallMs === undefined) return;
    const isRealApplication = run.instances !== undefined && !run.isSimulated;
    if (isRealApplication && run.request.schedule.length > 0) await this.#awaitColdStart(stallMs);
    // A held fault is expected to cause a stall, and stops the clock itself.
    const hasStalled = (): boolean =>
      !this.#holds.isHolding && recovery.canWait && recovery.listStalls().length > 0;
    while (await run.until(hasStalled, clock.ended)) {
      const { behindNs } = clock;
      await this.#loop.suspend(async () => {
        await this.#awaitRecovery({ after: 'stall', stallMs, behindNs });
      });
      if (!clock.ended.aborted && clock.nowMs < this.#findLimitOnClockMs())
        run.announce(
          `extending the run until ${formatDuration(this.#findEndMs())}, to make up for the stall`,
          'routine',
        );
    }
  }

  /** A real application may need seconds to compile code or fill its pools, and faults would meet no traffic then. */
  async #awaitColdStart(stallMs: number): Promise<void> {
    const { clock } = this.#loop;
    const { activities, total } = this.#run.service;
    const hasRefused = (): boolean => activities.some(({ refusals }) => refusals.length > 0);
    const isWarm = (): boolean => activities.length === 0 || total.successes > 0 || hasRefused();
    await clock.sleep(COLD_START_GRACE_MS);
    const limitMs = stallMs - COLD_START_GRACE_MS;
    if (!isWarm()) await clock.stopDuring(() => this.#run.until(isWarm, clock.ended, { limitMs }));
  }

  /** A run that has served too little for a verdict may get *overtimes*, in which the clients work without faults. */
  async #awaitLastRecovery(scriptEndMs: number): Promise<void> {
    const { request, nemesis, time } = this.#run;
    const { timeLimitMs, overtimes = 0 } = request.plan;
    const recovery = this.#recovery;
    const needsOvertime = overtimes > 0 && recovery.needsMoreService(scriptEndMs);
    if (nemesis.records.length === 0 && recovery.listStalls().length === 0 && !needsOvertime) return;
    this.#load.keepTrying?.();
    let endMs = scriptEndMs;
    for (let overtimesLeft = overtimes; !this.#stopped.aborted && recovery.canWait; overtimesLeft--) {
      await this.#awaitRecovery({ after: 'script', endMs });
      const mayGoOn = overtimesLeft > 0 && request.mainPhaseTimeUp?.aborted !== true;
      if (!mayGoOn || !recovery.needsMoreService(endMs)) return;
      await time.sleep(OVERTIME_SHARE * timeLimitMs, this.#stopped);
      endMs = time.now() / NANOS_PER_MS;
    }
  }

  /** Records the wait's outcome. Unless the system has recovered, the main phase ends. */
  async #awaitRecovery(wait: RecoveryWait): Promise<void> {
    const run = this.#run;
    let endMs = wait.after === 'script' ? wait.endMs : this.#findEndMs();
    const { activity } = run;
    run.activity = 'it waited for the system to recover';
    const outcome = await this.#recovery.wait(this.#stopped, { isLast: wait.after === 'script' });
    run.activity = activity;
    const hasRecovered = outcome !== undefined && outcome.stuck === undefined;
    if (hasRecovered && wait.after === 'stall') {
      const { clock } = this.#loop;
      // The clock is also set back by the stall's own length, which gives the system a rest before the next fault.
      clock.setBack(Math.round(Math.min(wait.stallMs, clock.nowMs) * NANOS_PER_MS));
      this.#lostMs += (clock.behindNs - wait.behindNs) / NANOS_PER_MS;
      endMs = this.#findEndMs();
    }
    if (outcome !== undefined)
      run.recordMarker(RECOVERY, { ...outcome, limit: Math.round(endMs * NANOS_PER_MS) });
    if (hasRecovered || !this.#recovery.canWait) return;
    run.hasGivenUp = true;
    this.#stopped.ring();
  }

  /**
   * Only the audit's removal can fail a system that does not fail over, so a missed failover asks for one. If bursts of
   * operations have already tested as many failovers as there are nodes, a removal would show nothing new.
   */
  #chooseAuditRemoval(): void {
    const run = this.#run;
    const { misses, count } = this.#holds.failovers;
    if (run.pacing.takeover !== 'failover') return;
    if (misses > 0) run.wantsRemoval = true;
    else if (this.#load instanceof BurstLoad && count >= run.cluster.nodes.length) run.wantsRemoval = false;
  }
}

function chooseLoad(run: LiveRun, stopped: Bell): Load {
  const { plan, workload, operations } = run.request;
  const { steps, concurrency, timeLimitMs } = plan;
  if (steps === undefined || steps.isSteady || operations !== undefined) return new SteadyLoad(run, stopped);
  const work = createGenerator(workload, 'generator', { concurrency, timeLimitMs });
  if (!isSteppable(work)) return new SteadyLoad(run, stopped);
  if (run.pacing.burstMs === undefined) return new SparseLoad(run, stopped, steps, work.operationsOnKey);
  const hasEnoughClients = concurrency >= TEAM_SIZE * run.listClientNodes().length;
  // Bursts do not suit operations with a follow-up (`after`), such as locks, which need the workload's own timing.
  if (!hasEnoughClients || work.operationsOnKey(0).after !== undefined) return new SteadyLoad(run, stopped);
  return new BurstLoad(run, stopped, steps, work.operationsOnKey);
}

/** Watches for nodes that exit on their own. A real run only tells the user, while a simulated run may stop early. */
function watchForExits(run: LiveRun, finished: Bell): void {
  const announceExit = (node: string): void =>
    run.announce(`${node} has exited on its own; see nodes/${node}/node.log in the run's directory`);
  if (!run.isSimulated) void watchNodes(run.ledger, finished, announceExit);
  else if (run.stopsAtExit) void watchNodes(run.ledger, finished, (node) => run.onExit(node));
}

/** Replaces each name in `from`, everywhere in a JSON value, by the name at the same place in `to`. */
function renameNodes(value: Json, from: readonly NodeId[], to: readonly NodeId[]): Json {
  const rename = (part: Json): Json => renameNodes(part, from, to);
  if (Array.isArray(value)) return value.map(rename);
  if (isJsonObject(value))
    return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, rename(field)]));
  return typeof value === 'string' && from.includes(value) ? to[from.indexOf(value)] : value;
}
