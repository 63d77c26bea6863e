/** A scenario as text: its settings, and a table of what clients and nemesis plan to do, in order. */
import { isJsonObject, type Json } from '../base/json.ts';
import { NANOS_PER_MS } from '../base/time.ts';
import { plural } from '../base/words.ts';
import { varietyOf } from '../history/variety.ts';
import type { ScheduledFault } from '../run/faults/schedule.ts';
import type { ScheduledOperation } from '../run/operations.ts';
import { describeTrigger } from '../run/faults/triggers.ts';
import { isPath } from '../run/target/load-target.ts';
import type { Scenario } from '../run/repro/scenario.ts';
import { narrowToHeld } from '../store/fault-record.ts';
import type { FaultRecord } from '../store/results.ts';

const ROWS_MAX = 40;
const PARAMETERS_MAX = 100;
const WHO = {
  habit: 'clients',
  options: 'options',
  'rare paths': 'nodes',
  'late messages': 'network',
  start: 'network',
};

interface Row {
  readonly at: number;
  readonly who: string;
  readonly what: string;
}

export function describeScenario(scenario: Scenario): string {
  const { operations, faults } = scenario;
  const rows = [...(operations ?? []).map(ofOperation), ...faults.map(ofFault)].sort((a, b) => a.at - b.at);
  const hidden = rows.length - ROWS_MAX;
  const shown = rows.slice(0, ROWS_MAX).map(({ at, who, what }) => line(timeOf(at), who, what));
  return [
    headOf(scenario),
    ...(operations === undefined ? [line('', 'clients', generated(scenario))] : []),
    ...varietyOf(scenario).map(({ subject, words }) => line('', WHO[subject], words)),
    ...shown,
    ...(hidden > 0 ? [line('', '', `… and ${hidden} more`)] : []),
    ...(scenario.final ? [line('then', 'clients', "the workload's final operations")] : []),
  ].join('\n');
}

/**
 * When the faults of a run really held. The nemesis probes a fault before it heals it, and the probe of a silent node
 * waits for its timeout. So a fault whose planned length is 0 can last for seconds.
 */
export function describeActualFaults(faults: readonly FaultRecord[]): string[] {
  const rows = faults.slice(0, ROWS_MAX).map((fault) => {
    const { start, end, description } = narrowToHeld(fault);
    const until = end === undefined ? 'the end of the run' : timeOf(end / NANOS_PER_MS);
    return line(timeOf(start / NANOS_PER_MS), 'nemesis', `${cut(description)}, until ${until}`);
  });
  if (faults.length > ROWS_MAX) rows.push(line('', '', `… and ${faults.length - ROWS_MAX} more`));
  return rows.length === 0 ? [] : ['The actual times of the faults:', ...rows];
}

/** `raft, variant early-ack: workload kv, 3 nodes, 1 client, seed 7`. */
function headOf({ target, variant, param, workload, nodes, concurrency, seed }: Scenario): string {
  const name = isPath(target) ? (target.split(/[/\\]/).at(-1) ?? target) : target;
  const of = variant === undefined ? name : `${name}, variant ${variant}`;
  const size = `${plural(nodes.length, 'node')}, ${plural(concurrency, 'client')}`;
  return `${of}${param === undefined ? '' : ` with ${param}`}: workload ${workload}, ${size}, seed ${seed}`;
}

function generated({ rate, timeLimitMs, steps }: Scenario): string {
  if (steps !== undefined) return 'a run in steps, which chooses the times and the nodes of these faults';
  const pace = rate === undefined ? 'with no rate limit' : `${rate} per second`;
  return `the workload's operations, ${pace}, until ${timeOf(timeLimitMs)}`;
}

function ofOperation({ at, thread, f, value, key, node }: ScheduledOperation): Row {
  const argument = value === null ? '' : ` ${JSON.stringify(value)}`;
  const place = key === undefined ? '' : `, key ${JSON.stringify(key)}`;
  return {
    at,
    who: `client ${thread}`,
    what: `${f}${argument}${place}${node === undefined ? '' : `, at ${node}`}`,
  };
}

function ofFault({ start, end, plan, trigger, until }: ScheduledFault): Row {
  const parameters = wordsOf(plan.parameters);
  const where = parameters === '' ? '' : ` (${cut(parameters)})`;
  const hasFixedEnd = trigger === undefined && until === undefined;
  const how = [
    trigger && `from then on ${describeTrigger(trigger)}`,
    until && `held until the event ${until.event}`,
    hasFixedEnd ? `planned until ${timeOf(end)}` : `then planned for ${timeOf(end - start)}`,
  ].filter((part) => part !== undefined);
  return { at: start, who: 'nemesis', what: `${plan.family} ${plan.kind}${where}, ${how.join(', ')}` };
}

/** Lists of nodes and links in short form, other parameters by name. */
function wordsOf(value: Json): string {
  if (Array.isArray(value)) return value.map((item) => wordsOf(item as Json)).join(' ');
  if (!isJsonObject(value)) return typeof value === 'string' ? value : JSON.stringify(value);
  const { from, to, ...others } = value;
  if (typeof from === 'string' && typeof to === 'string' && Object.keys(others).length === 0)
    return `${from}>${to}`;
  // A fault that is aimed at nodes by name would list them twice.
  const isNamed = Array.isArray(value['nodes']) && value['aim'] === value['nodes'].join('-');
  return Object.entries(value)
    .filter(([name]) => !(isNamed && name === 'aim'))
    .map(([name, field]) => `${name} ${wordsOf(field)}`)
    .join(', ');
}

function cut(text: string): string {
  return text.length <= PARAMETERS_MAX ? text : `${text.slice(0, PARAMETERS_MAX - 1)}…`;
}

function timeOf(ms: number): string {
  return `${(ms / 1000).toFixed(3)} s`;
}

function line(when: string, who: string, what: string): string {
  return `  ${when.padStart(9)}  ${who.padEnd(9)}  ${what}`;
}
