/**
 * Whether each instance of an application has recovered by itself. Other instances hide one whose pool or worker is
 * dead, and a kill would revive it. So the wait for recovery (phases/recovery.ts) lasts until every instance has done
 * again all that it did before, and the nemesis kills no instance that still has to show this.
 *
 * One success does not show it: a pool with one live connection has some. So the rate of errors must be low again too.
 */
import { getOrInsert } from '../../base/collections.ts';
import { NANOS_PER_MS, type Time } from '../../base/time.ts';
import type { Application } from '../../cluster/application.ts';
import { type Holding, MILD_FAULTS, roleOf } from '../../history/external/background.ts';
import type { AllowedErrors } from '../../history/checker.ts';
import {
  Answers,
  type Ending,
  USUAL_ERRORS,
  findAllowedShare,
  isError,
  isRefusal,
  refusalKind,
} from '../../history/errors.ts';
import { type Operation, isClient } from '../../history/operation.ts';
import type { Lag } from '../../history/recovery.ts';
import { MAY_FAIL } from '../../history/stalls.ts';
import type { NodeId } from '../../node/program.ts';
import type { FaultRecord } from '../../store/results.ts';
import type { Workload } from '../target/workload.ts';

/** An operation that an instance has not got for this long is not expected of it. */
const RECENT_NS = 10_000 * NANOS_PER_MS;

/** The rate of errors is that of this many latest attempts. Fewer errors than `errorsMin` may be stale connections. */
const RATE = { attempts: 30, errorsMin: 3 };
/** An instance has shown its rate after this many attempts in a row without an error. Pools often have ten. */
const SAMPLE = 15;

const GIVING_WAY = { ms: 2000, trouble: { kind: 'delay', share: 0.5, delayMs: 150 } } as const;

/** One operation or event on one instance. Times are in nanoseconds since the start of the test. */
interface Activity {
  /** When the latest success began. */
  servedNs: number;
  /** When the latest attempt ended. Infinity for an event, which needs no attempt. */
  triedNs: number;
  /** The latest attempts, except those that were refused for a doubtful reason. */
  readonly attempts: Attempt[];
}

interface Attempt {
  readonly invokedNs: number;
  readonly endedNs: number;
  readonly isServed: boolean;
  /** The activity's `servedNs` when the attempt ended. */
  readonly lastServedNs: number;
}

export class Instances {
  readonly #nodes: Pick<Application, 'instances' | 'databases' | 'disturb'>;
  readonly #recurring: Readonly<Record<string, string>>;
  readonly #mayFail: readonly string[];
  readonly #allowedErrors: AllowedErrors | undefined;
  readonly #answers = new Answers();
  readonly #recentNs: number;
  readonly #invokedNs = new Map<number, number>();
  readonly #activities = new Map<NodeId, Map<string, Activity>>();

  constructor(
    nodes: Pick<Application, 'instances' | 'databases' | 'disturb'>,
    { background, mayFail = [] }: Pick<Workload, 'background' | 'mayFail'>,
    operationTimeoutMs: number,
    allowedErrors?: AllowedErrors,
  ) {
    this.#allowedErrors = allowedErrors;
    this.#nodes = nodes;
    this.#recurring = background?.recurring ?? {};
    this.#mayFail = [...MAY_FAIL, ...mayFail];
    this.#recentNs = RECENT_NS + operationTimeoutMs * NANOS_PER_MS;
  }

  add(entry: Operation): void {
    const { f, time, node } = entry;
    if (!isClient(entry)) {
      this.#answers.add(entry);
      if (node === undefined || !Object.hasOwn(this.#recurring, f)) return;
      // The nodes of a role run the same code, so what one does is expected of all.
      for (const peer of this.#nodes.instances.filter((other) => roleOf(other) === roleOf(node)))
        this.#activity(peer, f).triedNs = Infinity;
      this.#activity(node, f).servedNs = time;
    } else if (entry.type === 'invoke') this.#invokedNs.set(entry.process, time);
    else if (node !== undefined) {
      const activity = this.#activity(node, f);
      activity.triedNs = time;
      const invokedNs = this.#invokedNs.get(entry.process) ?? time;
      const mayFail = !isError(entry) && this.#mayFail.includes(f);
      const isServed = entry.type === 'ok' || mayFail || this.#answers.has(entry);
      if (isServed) activity.servedNs = Math.max(activity.servedNs, invokedNs);
      if (isServed || !isRefusal(entry))
        activity.attempts.push({ invokedNs, endedNs: time, isServed, lastServedNs: activity.servedNs });
      if (activity.attempts.length > RATE.attempts) activity.attempts.shift();
    }
  }

  /**
   * The kind of this refusal, if it is the first that shows the kind to be an answer (history/errors.ts). The workload
   * can also say so, with `mayFail`.
   */
  findNewAnswer(completion: Ending, faults: readonly FaultRecord[]): string | undefined {
    if (!isRefusal(completion) || this.#answers.has(completion)) return undefined;
    const isAnswer = faults.every(isMild) || this.#mayFail.includes(completion.f);
    return isAnswer ? refusalKind(completion) : undefined;
  }

  /** Whether an instance that still gets operations has had too few since that time to show its rate of errors. */
  needsMoreAttempts(sinceNs: number, nowNs: number, faults: readonly FaultRecord[]): boolean {
    return [...this.#activities.values()].some((own) => {
      const attempts = [...own.values()].flatMap((activity) => activity.attempts);
      const errorNs = attempts.reduce(
        (last, one) => (one.isServed ? last : Math.max(last, one.invokedNs)),
        -1,
      );
      if (errorNs < 0 && faults.every(isMild)) return false;
      if (!attempts.some(({ endedNs }) => nowNs - endedNs < this.#recentNs)) return false;
      return attempts.filter(({ invokedNs }) => invokedNs >= Math.max(sinceNs, errorNs + 1)).length < SAMPLE;
    });
  }

  /** What the instances have not done since that time. */
  findLags(sinceNs: number, nowNs: number): Lag[] {
    const working = new Set(
      [...this.#activities.values()].flatMap((own) =>
        [...own].flatMap(([f, { servedNs }]) => (servedNs >= 0 ? f : [])),
      ),
    );
    return [...this.#activities].flatMap(([node, own]) =>
      [...own].flatMap(([f, { servedNs, triedNs, attempts }]): Lag[] => {
        if (!working.has(f) || nowNs - triedNs >= this.#recentNs) return [];
        if (servedNs < sinceNs)
          return [
            {
              node,
              f,
              symptom: Object.hasOwn(this.#recurring, f) ? this.#recurring[f] : `completed no ${f}`,
            },
          ];
        const rate = this.#findHighRate(f, attempts, sinceNs, nowNs);
        return rate === undefined ? [] : [{ node, f, symptom: `kept failing ${f}`, rate }];
      }),
    );
  }

  /** Errors before the first success belong to the fault, because drivers need time to reconnect. */
  #findHighRate(f: string, all: readonly Attempt[], sinceNs: number, nowNs: number): Lag['rate'] {
    const since = all.filter(({ invokedNs }) => invokedNs >= sinceNs);
    const attempts = since.filter(({ lastServedNs, isServed }) => isServed || lastServedNs >= sinceNs);
    const errors = attempts.filter(({ isServed }) => !isServed);
    const allowed = Math.max(USUAL_ERRORS.own, findAllowedShare(this.#allowedErrors, f) ?? 0);
    const isHigh = errors.length >= RATE.errorsMin && errors.length > allowed * attempts.length;
    const isRecent = errors.some(({ endedNs }) => nowNs - endedNs < this.#recentNs);
    return isHigh && isRecent ? { errors: errors.length, attempts: attempts.length } : undefined;
  }

  /**
   * Delays the other instances for a moment. Workers that poll in step let the same one win every job, and the loser
   * would look dead. Never rejects.
   */
  async giveWayTo(lags: readonly Lag[], time: Time): Promise<void> {
    const idle = lags.flatMap(({ node, f }) => (Object.hasOwn(this.#recurring, f) ? node : []));
    const from = this.#nodes.instances.filter((node) => !idle.includes(node));
    if (idle.length === 0 || from.length === 0) return;
    const end = await this.#nodes.disturb({ ...GIVING_WAY.trouble, from }).catch(() => undefined);
    await time.sleep(GIVING_WAY.ms);
    await end?.().catch(() => undefined);
  }

  /**
   * Why these nodes must not be killed now. Undefined if they may.
   *
   * @param restarts whether an earlier fault has ended the processes of its nodes
   */
  whyNotKill(
    nodes: readonly NodeId[],
    faults: readonly FaultRecord[],
    restarts: (fault: FaultRecord) => boolean,
    nowNs: number,
  ): string | undefined {
    const { instances } = this.#nodes;
    const endOf = ({ start, end = start }: FaultRecord): number => end;
    const waiting = nodes.filter((node) => {
      const latest = this.#listFaultsOf(node, faults)
        .toSorted((a, b) => endOf(a) - endOf(b))
        .at(-1);
      // A process that is newer than all other faults has nothing to recover from.
      if (
        !instances.includes(node) ||
        latest === undefined ||
        (restarts(latest) && latest.nodes.includes(node))
      )
        return false;
      return this.findLags(endOf(latest), nowNs).some((lag) => lag.node === node);
    });
    return waiting.length === 0
      ? undefined
      : `${waiting.join(' ')} has not recovered yet, and a restart would hide that`;
  }

  /** See `Holding.cutOff`. */
  findCutOff(node: NodeId, faults: readonly FaultRecord[]): Holding['cutOff'] {
    const own = this.#listFaultsOf(node, faults).filter((fault) => !isMild(fault));
    const endNs = own.reduce((latest, { end = Infinity }) => Math.max(latest, end), 0);
    return own.length === 0 ? undefined : endNs === Infinity ? 'active' : endNs;
  }

  /** The faults of this instance or of a database. */
  #listFaultsOf(node: NodeId, faults: readonly FaultRecord[]): FaultRecord[] {
    return faults.filter(({ nodes }) =>
      nodes.some((one) => one === node || this.#nodes.databases.includes(one)),
    );
  }

  #activity(node: NodeId, f: string): Activity {
    const own = getOrInsert(this.#activities, node, () => new Map<string, Activity>());
    return getOrInsert(own, f, () => ({ servedNs: -Infinity, triedNs: -Infinity, attempts: [] }));
  }
}

export function isMild({ family, kind }: FaultRecord): boolean {
  return MILD_FAULTS.includes(`${family}:${kind}`);
}
