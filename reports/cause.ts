/**
 * Finds and describes the faults behind a problem. A fault is called a cause only if the original run had it and the
 * shrunk run passes without it. All others are only suspects.
 */
import { findResponder } from '../harness/history/external/exchange.ts';
import type { Call } from '../harness/history/operation.ts';
import { PROGRESS } from '../harness/history/progress.ts';
import { capitalized, formatList, listFew, plural } from '../harness/base/words.ts';
import { nodeOf } from '../harness/history/words.ts';
import type { RunRecord, RunRepro } from '../harness/store/reporter.ts';
import type { Diagnosis, FaultRecord } from '../harness/store/results.ts';
import { describeFaultSettings } from '../harness/store/fault-count.ts';
import {
  findRestart,
  readEffect,
  narrowToHeld,
  familyInLabel,
  listDeaths,
} from '../harness/store/fault-record.ts';
import { compact } from './compact.ts';
import { type Period, type Scene, findServingNode, enclosingPeriod } from './scene.ts';
import { describeLostBytes } from './words.ts';

// The most items that a text names before it only counts the rest.
const SUSPECTS_MAX = 2;
const FAMILIES_MAX = 4;
const NEEDS_MAX = 4;
const DEATHS_MAX = 3;
const LOSSES_MAX = 1;
/** The text mentions only restarts that took longer than this. */
const SLOW_RESTART_NS = 5e8;
const FAULT_NOUNS = new Map([
  [PROGRESS, 'the progress check'],
  ['partition', 'a partition'],
]);
const NUMBERS_FROM_TWO = ['two', 'three', 'four', 'five', 'six', 'seven', 'eight', 'nine'];

/**
 * The faults that may have caused a problem, the likeliest first. These are the faults that were active at the time. A
 * fault that had ended counts only if shrinking has kept its family, or if none was active and no write was missed.
 */
export function findSuspects(scene: Scene, { results, repro }: RunRecord): FaultRecord[] {
  const period = findRiskPeriod(scene);
  if (period === undefined) return [];
  const begun = results.faults.filter(({ start, masked }) => start <= period[1] && masked !== true);
  const shrunkFamilies = repro?.shrunk?.faults.map(familyInLabel) ?? [];
  const isNeeded = ({ family }: FaultRecord): boolean => shrunkFamilies.includes(family);
  const active = begun.filter((fault) => isDuring(fault, period));
  const ended = begun.filter((fault) => !isDuring(fault, period)).sort((a, b) => faultEnd(b) - faultEnd(a));
  const endedButNeeded = active.some(isNeeded) ? undefined : ended.find(isNeeded);
  const lastResort = active.length === 0 && scene.missed === undefined ? ended.at(0) : undefined;
  const suspects = compact([endedButNeeded ?? lastResort, ...rankFaults(active, scene, isNeeded)]);
  return suspects.slice(0, SUSPECTS_MAX);
}

/**
 * A scene can span a whole run, from a write to the final read that misses it. So a fault ranks higher if it overlaps
 * one of the calls, or is the next of its family after a call, whose write it may have destroyed.
 */
function rankFaults(
  faults: readonly FaultRecord[],
  scene: Scene,
  isNeeded: (fault: FaultRecord) => boolean,
): FaultRecord[] {
  const { missed, culprit } = scene;
  const calls = missed && culprit ? [missed, culprit] : scene.calls;
  const nodes = compact([...scene.nodes, missed && findServingNode(missed, scene)]);
  const byFamily = [...Map.groupBy(faults, ({ family }) => family).values()];
  const nextAfterCall = new Set(
    calls.flatMap(({ invoke }) => byFamily.map((group) => group.find(({ start }) => start >= invoke.time))),
  );
  const overlappingCalls = (fault: FaultRecord): Call[] =>
    calls.filter((call) => isDuring(fault, callPeriod(call)));
  // Each criterion outweighs all later ones.
  const criteria: ((fault: FaultRecord) => boolean | number)[] = [
    isNeeded,
    (fault) => interrupts(fault, calls),
    ({ confirmed }) => confirmed,
    // The progress check ends every run with a fault, which therefore overlaps every long scene.
    ({ family }) => family !== PROGRESS,
    (fault) => readEffect(fault).stops === true || fault.family === 'partition',
    // A node that acknowledges a write or serves a read during its own fault is the likeliest to be wrong.
    (fault) =>
      missed !== undefined &&
      overlappingCalls(fault).some((call) => affects(fault, findServingNode(call, scene) ?? '')),
    (fault) => nextAfterCall.has(fault) || overlappingCalls(fault).length > 0,
    (fault) => nodes.some((node) => affects(fault, node)),
    (fault) => (readEffect(fault).stops === true ? fault.nodes.length : 0),
    // Between several calls, the earliest fault is the likeliest cause. Before a single call, the latest is.
    ({ start }) => (calls.length > 1 ? -start : start),
  ];
  return faults.toSorted(
    (a, b) => criteria.map((rate) => Number(rate(b)) - Number(rate(a))).find((order) => order !== 0) ?? 0,
  );
}

const hasFailed = ({ completion }: Call): boolean => completion?.type !== 'ok';
const callPeriod = ({ invoke, completion = invoke }: Call): Period => [invoke.time, completion.time];

/** Whether the fault stopped a node during a call that failed. A fault that waits for a trigger may start earlier. */
function interrupts(fault: FaultRecord, calls: readonly Call[]): boolean {
  const stoppedBy = readEffect(fault).by;
  if (fault.family === PROGRESS || stoppedBy === undefined) return false;
  return calls.some(
    (call) =>
      hasFailed(call) &&
      isDuring(fault, callPeriod(call)) &&
      (fault.start >= call.invoke.time || fault.nodes.includes(nodeOf(call) ?? '')),
  );
}

/**
 * The time in which a fault can have caused the problem. It includes the start of each call, and the end of each failed
 * one: others may see half of a transaction before its client learns that it has failed. For a missed write, it is the
 * time from that write to the read. The other calls only show where the old value came from.
 */
function findRiskPeriod({ period, calls, missed, culprit }: Scene): Period | undefined {
  if (period === undefined) return undefined;
  if (missed && culprit) return enclosingPeriod([missed.invoke.time, ...callPeriod(culprit)]);
  const begun = calls.filter(({ invoke }) => invoke.time <= period[1]);
  const times = begun.flatMap((call) => (hasFailed(call) ? callPeriod(call) : call.invoke.time));
  return enclosingPeriod([...period, ...times]);
}

/** A few short sentences. Empty if the problem has no time. */
export function describeSuspects(
  scene: Scene,
  suspects: readonly FaultRecord[],
  { results }: RunRecord,
): string[] {
  const { period, lasted, nodes } = scene;
  if (period === undefined) return [];
  const where = nodes.length === 0 ? '' : `on ${formatList(nodes.toSorted())} `;
  const riskPeriod = findRiskPeriod(scene) ?? period;
  const during = results.faults.filter((fault) => fault.masked !== true && isDuring(fault, riskPeriod));
  // A fault that was still being injected, or being healed, was not active.
  const more = during.filter(
    (fault) => !suspects.includes(fault) && isDuring(narrowToHeld(fault), riskPeriod),
  );
  const hasBegun = results.faults.some(({ start, masked }) => start <= riskPeriod[1] && masked !== true);
  const when =
    lasted === undefined
      ? `It happened ${where}${periodWords(period)}.`
      : `It began ${where}${periodWords([lasted[0], lasted[0]])}.`;
  return compact([
    describeResponse(scene) ?? when,
    during.length === 0 && (hasBegun ? 'No fault was active then.' : 'No fault had begun by then.'),
    ...suspects.map(
      (fault) => (isDuring(fault, riskPeriod) ? '' : 'Earlier: ') + faultSentence(fault, nodes),
    ),
    ...suspects.flatMap((fault) => describeLostBytes(fault, LOSSES_MAX)),
    more.length > 0 && describeOtherFaults(more, scene, riskPeriod),
  ]);
}

/** Undefined unless the culprit has succeeded at a known node. */
function describeResponse(scene: Scene): string | undefined {
  const { culprit, exchanges } = scene;
  const node = culprit && findServingNode(culprit, scene);
  if (culprit?.completion?.type !== 'ok' || node === undefined) return undefined;
  const when = secondsWords(culprit.completion.time);
  const isResponderUnknown = exchanges !== undefined && findResponder(exchanges) === undefined;
  if (isResponderUnknown) return `The client of ${node} returned at ${when}.`;
  return `${node} responded${node === nodeOf(culprit) ? '' : ` to the client of ${nodeOf(culprit)}`} at ${when}.`;
}

/** A hundred faults may lie between a write and a read, so the faults of one family are only counted. */
function describeOtherFaults(faults: readonly FaultRecord[], { missed }: Scene, riskPeriod: Period): string {
  const count = `${plural(faults.length, 'more fault')} ${faults.length === 1 ? 'was' : 'were'} active`;
  // The viewer lists only the faults of one operation, so the sentence must name its own period.
  if (missed === undefined) return `${count} ${periodWords(riskPeriod, ['between', 'and'])}.`;
  const families = [...Map.groupBy(faults, ({ family }) => family)].map(([family, members]) => {
    if (family === PROGRESS) return 'the progress check';
    if (members.length > 1) return `${family} (${members.length} times)`;
    const [fault] = members;
    const victims = fault.nodes.filter((node) => affects(fault, node)).toSorted();
    return victims.length === 0 ? family : `${family} (${victims.join(' ')})`;
  });
  const named = families.length > FAMILIES_MAX ? [...families.slice(0, FAMILIES_MAX), 'others'] : families;
  return `${count} between the write and the read: ${formatList(named)}.`;
}

/** Describes the faults that the shrunk run needs. Undefined unless reruns have proved each of them. */
export function describeNeeds({ needs, faults, certain, added = [] }: Diagnosis): string[] | undefined {
  if (needs === undefined) return undefined;
  if (needs.length === 0) return ['The run fails without any fault.'];
  const clauses = needs.slice(0, NEEDS_MAX).flatMap((need) => {
    if ('words' in need) return `${need.words}.`;
    const fault = faults.at(need.fault);
    if (fault === undefined) return [];
    const clause = describeNeededFault(fault, need.between, certain ? [certain.event.node] : []);
    const undone = need.lost === undefined ? [] : [`It undid ${listFew(need.lost)}.`];
    return [clause, ...undone, ...describeLostBytes(fault, LOSSES_MAX)].join(' ');
  });
  if (needs.length > NEEDS_MAX) clauses.push(`${plural(needs.length - NEEDS_MAX, 'more fault')}.`);
  return [
    ...describeAdded(added),
    ...clauses.map((clause) => `The ${added.length === 0 ? 'failure' : 'shrunk run'} needs ${clause}`),
    `Without ${needs.length === 1 ? 'that' : 'any one of these'}, the check finds no violation.`,
  ];
}

export function describeAdded(added: readonly string[]): string[] {
  const faults = `${added.length === 1 ? 'a fault' : 'faults'} (${listFew(added)})`;
  return added.length === 0 ? [] : [`Shrinking added ${faults} that the original run did not need.`];
}

/** Completes "The failure needs …". `between` is what a stopped node sent last before the fault, and first after. */
function describeNeededFault(
  fault: FaultRecord,
  between: readonly string[] | undefined,
  concerned: readonly string[],
): string {
  const { family, nodes, start, confirmed } = narrowToHeld(fault);
  // A crash point's record has the period in which it was set, which does not say when the node died.
  if (listDeaths(fault).length > 0) return `a crash: ${describeFault(fault, concerned)}.`;
  const stoppedBy = readEffect(fault).by;
  const whose = stoppedBy === undefined ? `${nodes.join()}'s` : 'its';
  const [before, after] = between ?? [];
  const next = before === after ? 'the next one' : `its ${after}`;
  const when = between === undefined ? '' : `, between ${whose} ${before} and ${next}`;
  if (stoppedBy !== undefined && confirmed)
    return `the ${stoppedBy} of ${formatList(nodes.toSorted())} at ${secondsWords(start)}${when}.`;
  const what = FAULT_NOUNS.get(family) ?? 'a fault';
  const clause = describeFault(fault, concerned).replace(/^The /, 'the ');
  return `${what} ${describeFaultPeriod(fault)}: ${clause}${when}${noteIfUnconfirmed(fault)}.`;
}

function noteIfUnconfirmed({ confirmed }: FaultRecord): string {
  return confirmed ? '' : ', but no probe confirmed that';
}

function describeFaultPeriod(fault: FaultRecord): string {
  const { start, end } = narrowToHeld(fault);
  return end === undefined ? `from ${secondsWords(start)} on` : periodWords([start, end]);
}

export function describeShrunk({ faults, settings = [], finished }: NonNullable<RunRepro['shrunk']>): string {
  if (faults.length === 0) return 'Shrinking showed that the check fails without any fault.';
  const injected = faults.filter((label) => !settings.includes(label));
  const list = injected.length > 3 ? `${injected.slice(0, 3).join('; ')}; …` : injected.join('; ');
  const counted = `${plural(injected.length, 'fault')} (${finished ? 'in the repro, ' : ''}${list})`;
  const needs = injected.length === 0 ? formatList(settings) : counted + describeFaultSettings(settings);
  return finished
    ? `Shrinking showed that it needs ${needs}.`
    : `Shrinking left ${needs}, but the failure may need fewer.`;
}

const faultEnd = ({ end }: FaultRecord): number => end ?? Number.MAX_SAFE_INTEGER;

export function isDuring(fault: FaultRecord, [from, to]: Period): boolean {
  return fault.start <= to && faultEnd(fault) >= from;
}

/** Whether the fault affects the node. A partition lists all nodes, but affects only those left without a majority. */
function affects(fault: FaultRecord, node: string): boolean {
  const { sides } = readEffect(fault);
  if (sides === undefined) return fault.nodes.includes(node);
  return sides.some((side) => side.includes(node) && 2 * side.length <= sides.flat().length);
}

/** The fault as seen from these nodes: `n5 was cut off from the other four`, or else its description. */
export function describeFault(fault: FaultRecord, concerned: readonly string[]): string {
  const { nodes, description } = fault;
  const { sides = [], links, flaps = false, state } = readEffect(fault);
  if (sides.length >= 2) return describePartition(fault, concerned) + (flaps ? ' again and again' : '');
  // A replacement is two changes of membership, and figures show both, so the text must name both.
  if (fault.family === 'membership' && fault.kind.startsWith('replace') && nodes.length === 2)
    return `${nodes[0]} was killed, ${nodes[1]} joined, and ${nodes[0]} was removed`;
  const deaths = listDeaths(fault);
  const unnamed = deaths.length - DEATHS_MAX;
  const later = unnamed > 0 ? [`${plural(unnamed, 'more death')} followed`] : [];
  if (deaths.length > 0) return formatList([...deaths.slice(0, DEATHS_MAX), ...later]);
  if (links !== undefined && !flaps)
    return `The ${links.length === 1 ? 'link' : 'links'} ${withWere(links)} cut`;
  return state === undefined ? description : `${withWere(nodes)} ${state}`;
}

/** Of two sides, the subject is the minority that has a concerned node, or else the smaller side. */
function describePartition(fault: FaultRecord, concerned: readonly string[]): string {
  const { sides = [] } = readEffect(fault);
  const bySize = sides.toSorted((a, b) => a.length - b.length);
  if (sides.length > 2) {
    if (sides.every((side) => side.length === 1)) return `${withWere(sides.flat())} cut off from each other`;
    const groups = bySize.map((side) => side.toSorted().join(' ')).join(' | ');
    return `The nodes were split into ${countWords(sides.length)} groups (${groups})`;
  }
  const isVictim = (node: string): boolean => concerned.includes(node) && affects(fault, node);
  const subject = bySize.find((side) => side.some(isVictim)) ?? bySize[0];
  const others = sides.filter((side) => side !== subject).flat();
  const rest = others.length === 1 ? others[0] : `the other ${countWords(others.length)}`;
  return `${withWere(subject)} cut off from ${rest}`;
}

function withWere(names: readonly string[]): string {
  return `${formatList(names.toSorted())} ${names.length === 1 ? 'was' : 'were'}`;
}

function countWords(count: number): string {
  return NUMBERS_FROM_TWO.at(count - 2) ?? String(count);
}

function faultSentence(fault: FaultRecord, concerned: readonly string[]): string {
  const clause = describeFault(fault, concerned) + (readEffect(fault).by === 'kill' ? ' and down' : '');
  const when = describeFaultPeriod(fault) + describeRestart(fault);
  const isOwnSentence = clause === fault.description || listDeaths(fault).length > 0;
  const sentence = isOwnSentence ? `${capitalized(when)}: ${clause}` : `${clause} ${when}`;
  return `${sentence}${noteIfUnconfirmed(fault)}.`;
}

/** A node stays down while it starts, which takes seconds in a container. */
function describeRestart(fault: FaultRecord): string {
  const { from = 0, to = 0 } = findRestart(fault) ?? {};
  if (to - from < SLOW_RESTART_NS) return '';
  const outcome = fault.healed ? 'confirmed' : 'still unconfirmed';
  return `; the restart began then, and was ${outcome} at ${secondsWords(to)}`;
}

function periodWords(period: Period, [opening, joining] = ['from', 'to']): string {
  if (period[1] < 0) return 'before the clients began';
  const [from, to] = period.map(secondsWords);
  return from === to ? `at ${from}` : `${opening} ${from} ${joining} ${to}`;
}

function secondsWords(nanos: number): string {
  return `${Number((nanos / 1e9).toFixed(nanos < 1e8 ? 3 : 2))} s`;
}
