/**
 * Formats a scenario for the messages about a failure. The text has a heading, and a table of what the clients and the
 * nemesis plan to do, in order:
 *
 *     raft, variant early-ack: workload kv, 3 nodes, 1 client, seed 7
 *         0.250 s  client 0   write 3, key 1, at n1
 *         0.300 s  nemesis    kill one (n1), planned until 0.800 s
 *            then  clients    the workload's final operations
 */
import { isJsonObject, type Json } from '../base/json.ts';
import { NANOS_PER_MS } from '../base/time.ts';
import { plural } from '../base/words.ts';
import { listRunVariations } from '../history/variety.ts';
import type { ScheduledFault } from '../run/script/schedule.ts';
import type { ScheduledOperation } from '../run/operations.ts';
import { describeTrigger } from '../run/script/triggers.ts';
import { isPath } from '../run/target/reference.ts';
import type { Scenario } from '../repro/run/scenario.ts';
import { narrowToHeld } from '../store/fault-record.ts';
import type { FaultRecord } from '../store/results.ts';

/** These two limits keep the table readable in a terminal. Further rows are only counted, and long texts are cut. */
const ROWS_MAX = 40;
const FAULT_TEXT_LENGTH_MAX = 100;
/** The width of the columns for the time and the actor. It fits `999.999 s` and `client 99`. */
const COLUMN_WIDTH = 9;
const MS_PER_SECOND = 1000;

const ACTOR_BY_SUBJECT = {
  habit: 'clients',
  options: 'options',
  'rare paths': 'nodes',
  'late messages': 'network',
  start: 'network',
};

interface PlannedAction {
  readonly atMs: number;
  readonly actor: string;
  readonly text: string;
}

export function describeScenario(scenario: Scenario): string {
  const { operations, faults } = scenario;
  const actions = [...(operations ?? []).map(describeOperation), ...faults.map(describeFault)];
  actions.sort((a, b) => a.atMs - b.atMs);
  return [
    formatHeading(scenario),
    ...(operations === undefined ? [formatRow('', 'clients', describeGeneratedLoad(scenario))] : []),
    ...listRunVariations(scenario).map(({ subject, words }) =>
      formatRow('', ACTOR_BY_SUBJECT[subject], words),
    ),
    ...limitRows(actions.map(({ atMs, actor, text }) => formatRow(formatTime(atMs), actor, text))),
    ...(scenario.final ? [formatRow('then', 'clients', "the workload's final operations")] : []),
  ].join('\n');
}

/**
 * Lines that say when the faults of a run were really active. Empty for a run without faults.
 *
 * The times can differ much from the plan. The nemesis probes a fault before it heals it, and the probe of a silent
 * node waits for its timeout. So a fault whose planned length is 0 can last for seconds.
 */
export function describeActualFaults(faults: readonly FaultRecord[]): string[] {
  const rows = faults.map((fault) => {
    const { start, end, description } = narrowToHeld(fault);
    const until = end === undefined ? 'the end of the run' : formatTime(end / NANOS_PER_MS);
    return formatRow(formatTime(start / NANOS_PER_MS), 'nemesis', `${truncate(description)}, until ${until}`);
  });
  return rows.length === 0 ? [] : ['The actual times of the faults:', ...limitRows(rows)];
}

function formatHeading({ target, variant, param, workload, nodes, concurrency, seed }: Scenario): string {
  // Of a target that is a path, only the file's name is shown.
  const name = isPath(target) ? (target.split(/[/\\]/).at(-1) ?? target) : target;
  const variantText = variant === undefined ? '' : `, variant ${variant}`;
  const paramText = param === undefined ? '' : ` with ${param}`;
  const size = `${plural(nodes.length, 'node')}, ${plural(concurrency, 'client')}`;
  return `${name}${variantText}${paramText}: workload ${workload}, ${size}, seed ${seed}`;
}

function describeGeneratedLoad({ rate, timeLimitMs, steps }: Scenario): string {
  if (steps !== undefined) return 'a run in steps, which chooses the times and the nodes of these faults';
  const rateText = rate === undefined ? 'with no rate limit' : `${rate} per second`;
  return `the workload's operations, ${rateText}, until ${formatTime(timeLimitMs)}`;
}

function describeOperation({ at, thread, f, value, key, node }: ScheduledOperation): PlannedAction {
  const valueText = value === null ? '' : ` ${JSON.stringify(value)}`;
  const keyText = key === undefined ? '' : `, key ${JSON.stringify(key)}`;
  const nodeText = node === undefined ? '' : `, at ${node}`;
  return { atMs: at, actor: `client ${thread}`, text: `${f}${valueText}${keyText}${nodeText}` };
}

function describeFault({ start, end, plan, trigger, until }: ScheduledFault): PlannedAction {
  const parameters = formatParameters(plan.parameters);
  const parameterText = parameters === '' ? '' : ` (${truncate(parameters)})`;
  // A fault that waits for an event has a known length, but no known end.
  const hasFixedEnd = trigger === undefined && until === undefined;
  const timing = [
    trigger && `from then on ${describeTrigger(trigger)}`,
    until && `held until the event ${until.event}`,
    hasFixedEnd ? `planned until ${formatTime(end)}` : `then planned for ${formatTime(end - start)}`,
  ].filter((clause) => clause !== undefined);
  const text = `${plan.family} ${plan.kind}${parameterText}, ${timing.join(', ')}`;
  return { atMs: start, actor: 'nemesis', text };
}

/** A list becomes `n1 n2`, a link `n1>n2`, and any other object `delayMs 40, share 0.5`. */
function formatParameters(value: Json): string {
  if (Array.isArray(value)) return value.map((item) => formatParameters(item as Json)).join(' ');
  if (!isJsonObject(value)) return typeof value === 'string' ? value : JSON.stringify(value);
  const { from, to, ...otherFields } = value;
  const hasLinkEnds = typeof from === 'string' && typeof to === 'string';
  if (hasLinkEnds && Object.keys(otherFields).length === 0) return `${from}>${to}`;
  // A fault that is aimed at nodes by name would list them twice: `aim n1-n2, nodes n1 n2`.
  const isAimRedundant = Array.isArray(value['nodes']) && value['aim'] === value['nodes'].join('-');
  return Object.entries(value)
    .filter(([name]) => !(isAimRedundant && name === 'aim'))
    .map(([name, field]) => `${name} ${formatParameters(field)}`)
    .join(', ');
}

function limitRows(rows: readonly string[]): readonly string[] {
  if (rows.length <= ROWS_MAX) return rows;
  return [...rows.slice(0, ROWS_MAX), formatRow('', '', `… and ${rows.length - ROWS_MAX} more`)];
}

function truncate(text: string): string {
  return text.length <= FAULT_TEXT_LENGTH_MAX ? text : `${text.slice(0, FAULT_TEXT_LENGTH_MAX - 1)}…`;
}

function formatTime(ms: number): string {
  return `${(ms / MS_PER_SECOND).toFixed(3)} s`;
}

function formatRow(time: string, actor: string, text: string): string {
  return `  ${time.padStart(COLUMN_WIDTH)}  ${actor.padEnd(COLUMN_WIDTH)}  ${text}`;
}
