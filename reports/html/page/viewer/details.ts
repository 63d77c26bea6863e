/** Describes the selected operation, fault or message in full, with the faults that were active meanwhile. */
import type { Json } from '../../../../harness/base/json.ts';
import { nodeOf, withRoundedMs } from '../../../../harness/history/words.ts';
import { nameFault } from '../../../../harness/store/fault-record.ts';
import type { FaultRecord } from '../../../../harness/store/results.ts';
import type { PlacedCall } from '../call-table.ts';
import { OUTCOME_WORDS } from '../calls.ts';
import { fateWords } from '../diagram/trace-words.ts';
import { facts, make, type Fact } from '../dom.ts';
import { isTransaction, listKeys } from '../keys.ts';
import { formatNanos, formatSeconds } from '../view.ts';
import { type Selection, isSentByAudit } from './selection.ts';

const HINT = 'Select a step, or click in a picture, to see that moment.';

export interface SelectionLook {
  readonly isCulprit: boolean;
  readonly isHidden: boolean;
}

/** The heading and one line of the main facts. `listDetails` has the rest, which follows the nodes' states. */
export function summarize(
  selection: Selection | undefined,
  { isCulprit, isHidden }: SelectionLook,
): HTMLElement[] {
  if (selection === undefined) return [make('p', { className: 'hint' }, HINT)];
  const { title, call, fault, item, repeat } = selection;
  const node = call ? nodeOf(call) : repeat?.node;
  const who = call ? `process ${call.invoke.process}` : repeat && 'a repeat';
  const outcome = call?.outcome ?? repeat?.type;
  const parts = [
    who && `${who}${node === undefined ? '' : ` on ${node}`}`,
    isSentByAudit(selection) && 'sent by the audit',
    periodWords(selection),
    outcome && OUTCOME_WORDS[outcome],
    fault?.description,
    item && fateWords(item),
    isHidden && 'hidden by the filters',
  ];
  return [
    make('h2', { className: isCulprit ? 'culprit' : '' }, `${isCulprit ? '✗ ' : ''}${title}`),
    make('p', {}, parts.filter(Boolean).join(' · ')),
  ];
}

function periodWords({ from, to, call, item }: Selection): string {
  if (to === Infinity || (call !== undefined && call.completion === undefined))
    return `from ${formatSeconds(from)}, without an end`;
  if (from === to) return `at ${formatSeconds(from, 6)}`;
  // The fate of a message says how long it took.
  if (item !== undefined) return `sent at ${formatSeconds(from, 6)}`;
  return `${formatSeconds(from)} to ${formatSeconds(to)} (${formatNanos(to - from)})`;
}

export function listDetails(selection: Selection, faults: readonly FaultRecord[]): HTMLElement[] {
  const { from, to, call, fault, item } = selection;
  const active = faults.filter((other) => other.start <= to && from <= (other.end ?? Infinity));
  const words = active.flatMap((other) => (other === fault ? [] : `${other.family}: ${other.description}`));
  const activeFaults = words.join('; ') || 'none';
  const content = item?.content ?? null;
  return [
    facts([
      [fault ? 'Other faults' : 'Active faults', faults.length === 0 ? undefined : activeFaults],
      ...(call === undefined ? [] : callFacts(call)),
      ...(fault === undefined ? [] : faultFacts(fault)),
      ...(selection.facts ?? []),
    ]),
    ...(content === null ? [] : [make('pre', {}, JSON.stringify(content, null, 2))]),
  ];
}

function callFacts({ invoke, completion, outcome }: PlacedCall): Fact[] {
  const text = (value: Json | undefined): string | undefined =>
    value === undefined || typeof value === 'string' ? value : JSON.stringify(value);
  const error = text(completion?.error);
  const keys = listKeys(invoke);
  const entries = completion ? `entries ${invoke.index} and ${completion.index}` : `entry ${invoke.index}`;
  return [
    [keys.length > 1 ? 'Keys' : 'Key', keys.length === 0 ? undefined : keys.map(text).join(', ')],
    ['Group of keys', isTransaction(invoke.f, invoke.value) ? text(invoke.key) : undefined],
    ['Argument', text(invoke.value ?? undefined)],
    ['Result', outcome === 'ok' ? text(completion?.value ?? 'nil') : undefined],
    ['Error', error && withRoundedMs(error)],
    ['In the history', entries],
  ];
}

function faultFacts(fault: FaultRecord): Fact[] {
  const { trigger, confirmed, masked, evidence } = fault;
  const unconfirmed = masked === true ? 'masked' : 'no';
  return [
    ['Fault', nameFault(fault)],
    ['Trigger', trigger],
    ['Seen by a probe', `${confirmed ? 'yes' : unconfirmed}: ${evidence}`],
  ];
}

export function tipWords(selection: Selection): string {
  const { title, from, to, call, repeat } = selection;
  const outcome = call?.outcome ?? repeat?.type;
  if (outcome === undefined) return title;
  const who = [call && `process ${call.invoke.process}`, isSentByAudit(selection) && 'audit'];
  return [title, outcome, formatNanos(to - from), ...who].filter(Boolean).join(' · ');
}
