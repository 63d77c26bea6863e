/**
 * The data that a run leaves behind: `test.json` has the plan, enough to run it again, and `results.json` the outcome.
 * Reports are made from these two files and the history alone.
 */
import type { Environment } from '../base/environment.ts';
import type { Way } from '../cluster/abilities.ts';
import type { LostBytes, Setup } from '../cluster/cluster.ts';
import type { FaultEffect } from '../cluster/fault.ts';
import type { RunKindSettings } from '../history/external/run-traits.ts';
import type { SimEntry } from '../simulator/observer.ts';
import type { History, OutcomeCounts } from '../history/operation.ts';
import { problemKind, problemSentence } from '../history/problem-kind.ts';
import { ASSERTIONS } from '../history/assertions.ts';
import type { StartTrouble } from '../history/external/startup.ts';
import type { Habits } from '../history/habits.ts';
import { PROGRESS } from '../history/progress.ts';
import { LEADER_TERMS } from '../history/terms.ts';
import { RECOVERY } from '../history/recovery.ts';
import type { Successes } from '../history/service/phases.ts';
import type { Repeats } from '../history/service/repeats.ts';
import type { Json, JsonObject } from '../base/json.ts';
import {
  type Misreport,
  type Problem,
  STANDARD_CHECKER_NAMES,
  type Validity,
  type Verdict,
} from '../history/checker.ts';
import type { DecidingEvent, Need } from './diagnosis.ts';
import { failureName, messageTemplate } from '../history/failure-name.ts';
import type { StepSettings } from '../steps/settings.ts';

/** The fields that a stored plan and a scenario share. */
export interface RunFields extends RunKindSettings {
  /** The name of a built-in target, or the path of your target's module. */
  readonly target: string;
  /** Name of the target's variant. */
  readonly variant?: string;
  /** Values for the target's parameters, as written on the command line: `a=1,b=2`. */
  readonly param?: string;
  /** The environment variables that the target reads: null if one is not set, and true if its value is secret. */
  readonly environment?: Environment;
  /** Name of the workload. */
  readonly workload: string;
  /** The seed of all random choices in the run. */
  readonly seed: string;
  /** The names of the nodes. */
  readonly nodes: readonly string[];
  /** Nodes that are down at first and may join later. */
  readonly spares?: readonly string[];
  /** The number of concurrent clients. */
  readonly concurrency: number;
  /** Operations per second across all clients. Default: no limit. */
  readonly rate?: number;
  /** How long the workload runs. */
  readonly timeLimitMs: number;
  /** Client timeout for one operation. */
  readonly operationTimeoutMs: number;
  /** The client's timeout for a final operation. Absent if it is the default. */
  readonly finalTimeoutMs?: number;
  /** How long the system may take to recover after all faults are healed. If 0 or absent, the nemesis does not wait. */
  readonly recoveryLimitMs?: number;
  /** The recovery audit that follows the final operations. Absent if there is none, as after shrinking. */
  readonly audit?: AuditPlan;
  /**
   * If no operation succeeds for this long, the nemesis heals its faults and waits, and the run is extended. If absent,
   * the faults keep their times.
   */
  readonly stallMs?: number;
  /** How long clients may stall in total before the run is extended. Default: 0. */
  readonly toleratedMs?: number;
  /** If too few operations succeed, the run gets 50% of its time limit extra, at most this many times. Default: 0. */
  readonly overtimes?: number;
  /** Present if a search makes the run in steps. The run then chooses the times and the nodes of its faults. */
  readonly steps?: StepSettings;
  /** The names of the suite's known failures. If this field is present, the run does not stop at a violation. */
  readonly known?: readonly string[];
  /** Whether checkers watch the run, and stop it at the first violation. */
  readonly failFast?: boolean;
  /** Whether the run goes on after a broken invariant or a crash. An instance that has crashed is restarted. */
  readonly keepsGoing?: boolean;
  /** The number of events after which a simulated run stops. It is set to replay a run that ran out of real time. */
  readonly eventLimit?: number;
  /** With `all`, every claim is checked, even under faults that the claim excludes. */
  readonly claims?: 'all';
  /** Whether the run is for claims about the nodes, such as their logs, while other runs check the responses. */
  readonly testsOnlyNodes?: boolean;
  /** Whether partitions also affect clients. Each client then reaches only the nodes that its own node reaches. */
  readonly localClients?: boolean;
  /** Values that replace some of the target's `options`. The names are as in `Target.searchOptions`. */
  readonly options?: JsonObject;
  /** The share of the program's `rarely` points that are enabled. Only an enabled point can return true. Default: 0. */
  readonly rarePaths?: number;
  /** Unusual behaviours of the clients, such as bursts of requests. Default: none. */
  readonly habits?: Habits;
  /** The faults to inject into an application's statements while its instances start. Default: none. */
  readonly startTrouble?: StartTrouble;
  /**
   * Set by shrinking, to get fewer reads. If the devices disagree at first, the run waits for the whole `settleMs`, and
   * then reads them only once more.
   */
  readonly pollsOnce?: boolean;
}

export type AuditPlan = {
  /** How long the audit retries an operation that fails. */
  readonly limitMs: number;
  /** The maximum number of operations that it repeats on keys that show no sign of damage. */
  readonly sample: number;
  /** The share of seeds with which it also takes a minority of the nodes away, from 0 to 1. */
  readonly removalShare: number;
  /** Whether it may pause that minority although the run has no other pause. */
  readonly mayPause?: boolean;
};

/** A plan's command as data. A flag is true only if the user gave it: searches stop early without `--fail-fast`. */
export type Invocation = { readonly name: string; readonly failFast?: boolean; readonly schedule?: boolean };

/** The versions of splitbrain, of Node.js and of splitbrain's engine (migrations.ts) that have made a run. */
export type Versions = { readonly splitbrain: string; readonly node: string; readonly engine: number };

export interface TestPlan extends RunFields {
  /** Unique; names the run's directory, containers and labels. */
  readonly runId: string;
  readonly targetName: string;
  /** The deliberate bug of a broken variant. */
  readonly mistake?: string;
  /** In a replay: the variables that had other values in the original run, with those values. */
  readonly originalEnvironment?: Environment;
  /** In a replay: whether the original failure predates the engine, so that the replay cannot pass. */
  readonly replaysOutdated?: boolean;
  readonly runtime: string;
  /** As on the command line, such as `partition,kill:majority` or `none`. With a schedule: its faults' families. */
  readonly nemesis: string;
  /** The file with the faults (`--schedule`). */
  readonly scheduleFile?: string;
  /** What a pass needs, such as `fault kill:leader` (run/checks/requirements.ts). Absent: one fault is enough. */
  readonly requires?: readonly string[];
  /** Mean milliseconds between two faults of one family; 0 when the faults were given one by one. */
  readonly intervalMs: number;
  /** Time in which a majority that is left alone must make progress; 0 or absent: the run does not test progress. */
  readonly progressLimitMs?: number;
  /** Time limit for all checks together, if it is not the default. */
  readonly checkLimitMs?: number;
  /** Settings of the runtime, if any differ from its defaults. */
  readonly settings?: JsonObject;
  /** ISO 8601. */
  readonly started: string;
  /** Command that repeats this run. */
  readonly command: string;
  readonly invocation?: Invocation;
  /** The directory in which the command ran. Absent for a run that was made in memory. */
  readonly cwd?: string;
  readonly versions: Versions;
  /** Present if the runtime knows all that the run depends on, such as its image. */
  readonly setup?: Setup;
  /** The commit of the project in which the command ran, and whether files differed from it. Absent without git. */
  readonly checkout?: { readonly commit: string; readonly dirty: boolean };
}

export interface CheckResult extends Verdict {
  /** The name of the checker that gave this verdict. */
  readonly checker: string;
  /** The real time that the check took. */
  readonly tookMs: number;
  /** The claims that do not cover all faults of the run, but were violated before the first such fault began. */
  readonly brokenEarly?: readonly string[];
}

export interface ClaimResult {
  readonly property: string;
  readonly checker: string;
  readonly valid: Validity;
  /**
   * `no`: the target does not make this claim under the run's faults, so its verdict does not count towards the run's.
   * A claim that was violated before the first fault that it does not cover has `yes`.
   */
  readonly claimed: 'yes' | 'no';
  /** The checkers that found a violation before the first fault that this claim does not cover. Those checks count. */
  readonly earlyChecks?: readonly string[];
  /** If the claim held: the fault types that took effect in the run. */
  readonly under?: readonly string[];
  /** The run tells us nothing about the claim. `valid` is `unknown` then. */
  readonly untested?: true;
  /**
   * Why the claim was not tested, with the remedy, or which of its faults it has not met. If an untested claim lacks
   * it, no client operation succeeded.
   */
  readonly why?: string;
}

/**
 * The claims that say under which faults this check counts. A recovery check without claims uses the claims of
 * progress, or all claims if there are none. Assertions and terms without claims use all claims.
 */
export function listClaimsOn<Claim extends Pick<ClaimResult, 'checker'>>(
  checker: string,
  claims: readonly Claim[],
): readonly Claim[] {
  const filterBy = (name: string): readonly Claim[] => claims.filter((claim) => claim.checker === name);
  const ownClaims = filterBy(checker);
  if (ownClaims.length > 0) return ownClaims;
  if (checker === ASSERTIONS || checker === LEADER_TERMS) return claims;
  if (checker !== RECOVERY) return [];
  const progressClaims = filterBy(PROGRESS);
  return progressClaims.length > 0 ? progressClaims : claims;
}

/**
 * Whether a check counts towards the run's verdict. It does, unless the target makes none of the check's claims under
 * the run's faults, and the check has found no violation that precedes those faults.
 */
export function decides(
  checker: string,
  claims: readonly Pick<ClaimResult, 'checker' | 'claimed' | 'earlyChecks'>[],
): boolean {
  const relevantClaims = listClaimsOn(checker, claims);
  if (relevantClaims.length === 0) return true;
  // If only early violations make a claim count, it counts just for the checks that have found them.
  return relevantClaims.some(({ claimed, earlyChecks }) =>
    earlyChecks === undefined ? claimed === 'yes' : earlyChecks.includes(checker),
  );
}

export function formatProblem({ title, explanation }: Problem): string {
  return `${title}: ${explanation}`;
}

/** The check that failed a run. */
export interface Failure {
  /** The name of the checker that found the failure, or `run-away` if a node program never stopped computing. */
  readonly kind: string;
  /** A short description of the failure. */
  readonly summary: string;
}

type Verdicts = Pick<RunResults, 'checks' | 'claims'>;

function listDecidingChecks({ checks, claims }: Verdicts, valid: Validity): CheckResult[] {
  return checks.filter((check) => check.valid === valid && decides(check.checker, claims));
}

/** The first deciding check with this verdict. A replay names as `preferred` the check that its stored run failed. */
export function findDecidingCheck(
  results: Verdicts,
  valid: Validity,
  preferred?: string,
): Failure | undefined {
  const deciding = listDecidingChecks(results, valid);
  const found = deciding.find(({ checker }) => checker === preferred) ?? deciding.at(0);
  return found === undefined ? undefined : { kind: found.checker, summary: found.summary };
}

/** The ways in which a run failed, the deciding one first, and a sentence about that one. */
export interface Symptoms {
  /** Checker and kind of problem: `linearizable: stale read`. */
  readonly kinds: readonly string[];
  /** The same with their messages or places, as history/failure-name.ts writes them. */
  readonly names: readonly string[];
  readonly sentence: string;
}

/** Undefined if no deciding check failed. */
export function findSymptoms(results: Verdicts): Symptoms | undefined {
  const failed = listDecidingChecks(results, false);
  if (failed.length === 0) return undefined;
  const kinds = failed.flatMap(({ checker, problems }) => {
    const problemKinds = problems.length === 0 ? ['no problem named'] : problems.map(problemKind);
    return problemKinds.map((kind) => `${checker}: ${kind}`);
  });
  const problem = failed[0].problems.at(0);
  const sentence = problem ? problemSentence(problem) : failed[0].summary;
  return {
    kinds: [...new Set(kinds)],
    names: [...new Set(failed.flatMap(nameFailuresOfCheck))],
    sentence: sentence + describeUnclaimed(failed[0].checker, results.claims),
  };
}

/** The name of each problem of a failed check. A check that lists no problems is told apart by its summary. */
export function nameFailuresOfCheck({ checker, problems, summary }: CheckResult): string[] {
  const listed =
    problems.length > 0 ? problems : [{ title: 'no problem named', origin: messageTemplate(summary) }];
  return listed.map((problem) => failureName(checker, problem));
}

/** The fault of the progress phase follows every run, so it does not count. */
function listConfirmed(faults: readonly FaultRecord[]): FaultRecord[] {
  return faults.filter(({ family, confirmed }) => confirmed && family !== PROGRESS);
}

export function confirmedFamilies(faults: readonly FaultRecord[]): string[] {
  return [...new Set(listConfirmed(faults).map(({ family }) => family))];
}

/** The confirmed faults as `family:kind`. Known failures are matched against these. */
export function confirmedKinds(faults: readonly FaultRecord[]): string[] {
  return [...new Set(listConfirmed(faults).map(({ family, kind }) => `${family}:${kind}`))];
}

/** One fault, from its injection to its healing. Times are in nanoseconds since the start of the test. */
export interface FaultRecord {
  /** The fault type, such as `partition`. */
  readonly family: string;
  /** The kind within that type, such as `halves`. */
  readonly kind: string;
  /** Where the fault was aimed, such as `leader`. Absent if the type cannot be aimed. */
  readonly aim?: string;
  /** The fault in words, such as "n1 n2 | n3 n4 n5 cut both ways". */
  readonly description: string;
  /** The nodes that the fault affected. */
  readonly nodes: readonly string[];
  /** What the fault does, as data for reports. Absent if the fault's type does not say it. */
  readonly effect?: FaultEffect;
  /** How the runtime caused the fault. Absent if that is not known. */
  readonly way?: Way;
  /** The event that the fault waited for, in words. Absent if the fault began at a fixed time. */
  readonly trigger?: string;
  /** Present if the fault stayed active until an event, such as a failover. It says how that wait ended. */
  readonly hold?: Hold;
  /** The errors that the fault is expected to cause in its nodes. Each text is a substring of a log entry. */
  readonly errors?: readonly string[];
  /** The sides of a partition: groups of nodes that could not reach each other. */
  readonly sides?: readonly (readonly string[])[];
  /** The unsynced bytes that the fault has destroyed. Only simulated runs know them. */
  readonly lostBytes?: readonly LostBytes[];
  /** When the injection began, in nanoseconds since the start of the test. */
  readonly start: number;
  /** When the healing was over. Absent if the fault was never healed. */
  readonly end?: number;
  /** When the fault took effect, if that was after `start`. */
  readonly heldFrom?: number;
  /** When the healing began, if that was before `end`. */
  readonly heldUntil?: number;
  /** Whether a probe saw that the fault held. */
  readonly confirmed: boolean;
  /** Present if other faults left no node that could observe this fault. The fault is then ignored. */
  readonly masked?: true;
  /** What the probe saw during the fault, such as "6 of 6 cut links silent". */
  readonly evidence: string;
  /** Whether a probe saw the end of the fault. */
  readonly healed: boolean;
  /** What the probe saw after the fault was healed. */
  readonly healEvidence: string;
}

/** How the wait of a fault with `until` has ended (run/drive/loop/holds.ts). */
export interface Hold {
  readonly event: 'failover' | 'new-leader';
  /** False if the wait has reached its limit. */
  readonly isReached: boolean;
  readonly waitedMs: number;
  /** The leader that the fault has hit, if any. */
  readonly leader?: string | undefined;
  /** The node that began to lead during the wait, if any. */
  readonly successor?: string | undefined;
  /** The nodes that the fault has taken away. */
  readonly victims: readonly string[];
  /** Whether another node began to lead, or keys that had stopped working were served again. */
  readonly isObserved?: boolean | undefined;
}

/** A node that was first seen to lead at that time, in nanoseconds since the start of the test. */
export interface Leadership {
  readonly node: string;
  readonly time: number;
}

/** Undefined if no node was seen to lead. */
export function countLeaderChanges({ leaders = [] }: Pick<RunResults, 'leaders'>): number | undefined {
  return leaders.length === 0 ? undefined : leaders.length - 1;
}

/** The violation at which a run was stopped: a broken invariant, or any with `--fail-fast`. */
export interface EarlyStop {
  readonly checker: string;
  /** Index of the last entry of the shortest prefix of the history (for that key) that is in violation. */
  readonly operation: number;
  /** The key in violation, where the history has keys. */
  readonly key?: Json;
  /** Nanoseconds since the start of the test. Operations under way at that time ended later. */
  readonly time: number;
  readonly why: string;
}

/** `history`: the run was cut short. `logs`: the nodes' logs are missing, or were not read to their end. */
export type Gap = 'history' | 'logs';

/** How well the system has served its clients during the run. */
export interface Service {
  /** Successful operations: before the first confirmed fault, while one was in force, between two, after the last. */
  readonly successes: Readonly<Successes>;
  /** For how long the clients stalled before the time limit, on the function that stalled longest. */
  readonly stalledNs: number;
  /** Time by which stalls or a slow first response prolonged the run. */
  readonly prolongedNs: number;
}

/** A small run that fails in the same way as a larger one, and what experiments on it have shown (diagnosis.ts). */
export interface Diagnosis {
  /** Where the small run was made. Default: in the simulator. */
  readonly runtime?: string;
  readonly operations: number;
  readonly nodes: number;
  readonly concurrency: number;
  readonly checker: string;
  readonly problem: Problem;
  /** The clients' operations. If they are many, only those that the problem names. */
  readonly history: History;
  readonly faults: readonly FaultRecord[];
  readonly startedMs: number;
  /** Present if reruns have shown that the check passes without any one of these. Empty if it needs no fault. */
  readonly needs?: readonly Need[];
  /** The faults that shrinking has added, such as `statements:delay`. */
  readonly added?: readonly string[];
  /** The event after which nearly all reruns fail. */
  readonly certain?: DecidingEvent;
}

/** What one run contributes to the requirements of its plan (run/checks/requirements.ts). */
export interface Shown {
  readonly met: readonly string[];
  /** Why the run missed a requirement, where that is known. */
  readonly obstacles?: Readonly<Record<string, string>> | undefined;
}

export interface RunResults {
  readonly valid: Validity;
  /** One sentence that makes sense to a person who did not write the test. */
  readonly summary: string;
  readonly claims: readonly ClaimResult[];
  readonly checks: readonly CheckResult[];
  readonly faults: readonly FaultRecord[];
  /** Numbers of client operations by function. */
  readonly counts: Readonly<Record<string, OutcomeCounts>>;
  /** Absent if the run was not checked. */
  readonly service?: Service;
  /** Absent if the run was not checked. */
  readonly shown?: Shown;
  /** Time 0 of the history on the harness's wall clock, to align logs with it. Absent if the run ended earlier. */
  readonly startedMs?: number;
  /** The names of the target's `invariants`. Present only if the run tested them. */
  readonly watched?: readonly string[];
  /** The outcomes that the client has reported although its exchanges do not support them, if any. */
  readonly misreports?: readonly Misreport[];
  /** What the run has seen outside its history that rules out a pass, with the remedy. */
  readonly caveats?: readonly string[];
  /** The first leader, and each node that took over. Absent if no node was seen to lead. */
  readonly leaders?: readonly Leadership[] | undefined;
  /** The operations that the audit has sent outside the history, if any. `counts` does not include them. */
  readonly repeats?: Repeats | undefined;
  /** Nanoseconds from the first operation to the last. */
  readonly durationNs: number;
  /** Present if the run was stopped at a violation. */
  readonly stopped?: EarlyStop;
  /** Remarks that change no verdict, one sentence each, such as that a check could not follow the run to its end. */
  readonly notes?: readonly string[];
  /** What precedes each key of the history in the system, if anything. */
  readonly keyPrefix?: string;
  /** Failures outside the target: a cluster that did not heal, a container engine that went away. */
  readonly harnessProblems: readonly Problem[];
  /** The incomplete parts of the record, if any. */
  readonly gaps?: readonly Gap[];
  /** Present if a failing run was repeated: how often, and how many of those runs failed the same check. */
  readonly replays?: { readonly runs: number; readonly same: number };
  /** Present if a node program failed on real nodes. The simulator can try the same run. */
  readonly canSimulate?: true;
  /** Present if a failure was shrunk. */
  readonly diagnosis?: Diagnosis;
}

/**
 * One entry of `trace.jsonl`, which simulated runs can leave: an event between or inside nodes. Its `time` is in
 * nanoseconds since the start of the test, like that of the history, and negative while the nodes booted.
 */
export type TraceEntry = SimEntry;

/** The properties that the target claims under the run's faults, and that have this verdict. */
export function claimedProperties({ claims }: Pick<RunResults, 'claims'>, valid: boolean): string[] {
  return claims
    .filter((claim) => claim.claimed === 'yes' && claim.valid === valid)
    .map(({ property }) => property);
}

/** Explains why a check that no claim names has failed the run, which may surprise the user. Otherwise empty. */
function describeUnclaimed(checker: string, claims: readonly ClaimResult[]): string {
  const isStandard = STANDARD_CHECKER_NAMES.some((name) => name === checker);
  if (isStandard || claims.length === 0 || claims.some((claim) => claim.checker === checker)) return '';
  return ' (no claim names this check; to opt out, remove it from `checkers`)';
}

/** For each failed check, the deciding one first: `violated its claim "durable"`, or `failed the check "stats"`. */
export function describeViolations(results: Verdicts): string[] {
  const { claims } = results;
  return listDecidingChecks(results, false).map(({ checker }) => {
    const claimsOnCheck = claims.filter((claim) => claim.checker === checker);
    const violated = claimedProperties({ claims: claimsOnCheck }, false);
    // The claim "linearizable, also while shards move" includes the claim "linearizable", which is then left out.
    const mostSpecific = violated.filter(
      (property) => !violated.some((other) => other.startsWith(`${property},`)),
    );
    if (mostSpecific.length === 0)
      return `failed the check "${checker}"${describeUnclaimed(checker, claims)}`;
    return `violated its ${mostSpecific.length === 1 ? 'claim' : 'claims'} "${mostSpecific.join('" and "')}"`;
  });
}
