/** The audit in the viewer: its period, and each outage with its failed attempts, which are calls or repeats. */
import { firstIndexWhere } from '../../../../harness/base/searching.ts';
import { formatCount, plural } from '../../../../harness/base/words.ts';
import type { FailedAttempt } from '../../../../harness/history/service/repeats.ts';
import { showKey } from '../../../../harness/history/words.ts';
import type { Band, Tick } from '../bands.ts';
import { OUTCOMES, type CallTable } from '../call-table.ts';
import { runningSums } from '../columns.ts';
import type { AuditData, OutageData } from '../data.ts';
import type { Filtered } from '../filters.ts';
import { callSelection, lastingSelection, periodSelection, type Selection } from './selection.ts';

interface Outage {
  readonly label: string;
  readonly selection: Selection;
  /** The attempts: rows of the table of calls, and repeats. */
  readonly rows: readonly number[];
  readonly repeats: readonly RepeatSelection[];
}

type RepeatSelection = Selection & { readonly repeat: FailedAttempt };

export class Audit {
  readonly #calls: CallTable;
  readonly #whole: Selection;
  readonly #outages: readonly Outage[];

  constructor({ fromNs, toNs, callCount, repeatCount, outages }: AuditData, calls: CallTable) {
    const indexAt = calls.invoked('index');
    let repeatsSoFar = 0;
    this.#calls = calls;
    this.#whole = {
      ...lastingSelection('audit', 'audit: what worked before the faults must work again', fromNs, toNs),
      facts: [
        ['Operations in the history', formatCount(callCount)],
        ['Repeats outside the history', formatCount(repeatCount)],
      ],
    };
    this.#outages = outages.map((outage, place) => ({
      label: outage.node === undefined ? 'outage' : `outage ${outage.node}`,
      selection: outageSelection(outage, place),
      rows: runningSums(outage.operations).map((index) =>
        firstIndexWhere(0, calls.length, (row) => indexAt(row) >= index),
      ),
      repeats: outage.repeats.map((repeat) => repeatSelection(repeat, repeatsSoFar++)),
    }));
  }

  listSteps(): Selection[] {
    return [this.#whole, ...this.#outages.flatMap(({ selection, repeats }) => [selection, ...repeats])];
  }

  /** The rows of the timeline, with the attempts that pass the filters. */
  listBands({ isShown, isRepeatShown }: Filtered): Band[] {
    const calls = this.#calls;
    const toCallTick = (row: number): Tick => ({
      from: calls.starts[row],
      to: calls.ends[row],
      outcome: OUTCOMES[calls.outcomes[row]],
      select: () => callSelection(calls.at(row)),
    });
    const toRepeatTick = (step: RepeatSelection): Tick => ({
      from: step.from,
      to: step.to,
      outcome: step.repeat.type,
      select: () => step,
    });
    const outages = this.#outages.map(({ label, selection, rows, repeats }) => ({
      label,
      selection,
      ticks: [
        ...rows.filter(isShown).map(toCallTick),
        ...repeats.filter(({ repeat }) => isRepeatShown(repeat)).map(toRepeatTick),
      ],
    }));
    return [{ label: 'audit', selection: this.#whole }, ...outages];
  }
}

function outageSelection(outage: OutageData, place: number): Selection {
  const { node, functions, keys, fromNs, toNs, error, operations, repeats } = outage;
  const failing = `${functions.join(' or ')}${keys.length === 0 ? '' : ' of some keys'}`;
  const title = node === undefined ? `no node served a ${failing}` : `${node} served no ${failing}`;
  const attempts = `${plural(operations.length, 'operation')} of the history, and ${plural(repeats.length, 'repeat')}`;
  return {
    ...lastingSelection(`outage-${place}`, `outage: ${title}`, fromNs, toNs),
    isOutage: true,
    facts: [
      ['Failed attempts shown', attempts],
      [functions.includes('txn') ? 'Groups of keys' : 'Keys', keys.map(showKey).join(', ') || undefined],
      ['Error', error],
    ],
  };
}

function repeatSelection(repeat: FailedAttempt, place: number): RepeatSelection {
  const { f, key, fromNs, toNs, error } = repeat;
  const name = key === undefined ? undefined : showKey(key);
  return {
    ...periodSelection(`repeat-${place}`, name === undefined ? f : `${f} ${name}`, fromNs, toNs),
    repeat,
    facts: [
      ['Key', name],
      ['Error', error],
      ['In the history', 'no: checkers would take a repeat for a duplicate'],
    ],
  };
}
