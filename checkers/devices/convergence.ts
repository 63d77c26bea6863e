/**
 * Devices end with the same state. Only their last reads are judged, because an engine may show anything while it
 * rebases its pending edits.
 */
import { type Json, equal, isJsonObject } from '../../harness/base/json.ts';
import { hideSecrets } from '../../harness/base/passwords.ts';
import type { Problem } from '../../harness/history/checker.ts';
import { show } from '../../harness/history/words.ts';
import { type DeviceHistory, type DeviceRules, type Read, groupByState } from './checker.ts';
import {
  findMissing,
  findRepeated,
  findSilence,
  findSwap,
  findUnexpected,
  listDevices,
  listDue,
} from './elements.ts';

const AROUND = 15;
const SORT = 'The order is part of the state. If it means nothing, sort the list in read().';

/** For edits that add unique numbers to a list. */
export function convergenceRules(survivesRestart: boolean): DeviceRules {
  const noun = 'edit';
  return {
    read: 'read',
    noun,
    whyUntested: findSilence,
    findPending(run) {
      const due = new Set(listDue(run, survivesRestart));
      // A write that any device has kept must reach all of them, even if it was not acknowledged.
      const kept = new Set(run.last.flatMap(({ items }) => items));
      const owed = run.writes.filter(
        (write) => due.has(write) || (kept.has(write.invoke.value) && write.completion?.type !== 'fail'),
      );
      const [majority, ...others] = groupByState(run.last);
      return [
        ...findRepeated(run, run.last, noun, 'Each edit must take effect once.'),
        ...findUnexpected(run, run.last, noun),
        ...findMissing(run, noun, () => owed),
        ...others.flatMap(([read]) => findSwap(run, read, majority[0], SORT)),
      ];
    },
  };
}

type Part = Json | undefined;

const isList = (part: Part): part is readonly Json[] => Array.isArray(part);
const isSame = (a: Part, b: Part): boolean => (a === undefined || b === undefined ? a === b : equal(a, b));

/** The first place at which two states differ, and what each has there. */
function locateDifference(a: Part, b: Part, path: string): { path: string; words: string[] } {
  const findPlace = (left: ArrayLike<Json>, right: ArrayLike<Json>): number => {
    let place = 0;
    while (place < left.length && isSame(left[place], right[place])) place++;
    return place;
  };
  if (typeof a === 'string' && typeof b === 'string') {
    const place = findPlace(a, b);
    const from = Math.max(0, place - AROUND);
    const to = place + AROUND;
    const cut = (text: string): string =>
      `${from > 0 ? '…' : ''}${text.slice(from, to)}${to < text.length ? '…' : ''}`;
    return { path: `${path}[${place}]`, words: [a, b].map((text) => JSON.stringify(cut(text))) };
  }
  if (isList(a) && isList(b)) {
    const place = findPlace(a, b);
    return locateDifference(a.at(place), b.at(place), `${path}[${place}]`);
  }
  if (isJsonObject(a) && isJsonObject(b)) {
    const name = Object.keys({ ...a, ...b }).find((field) => !isSame(a[field], b[field]));
    if (name !== undefined) return locateDifference(a[name], b[name], `${path}.${name}`);
  }
  return { path, words: [a, b].map((part) => (part === undefined ? 'nothing' : show(part))) };
}

function findDisagreement({ last }: DeviceHistory): Problem[] {
  const [majority, ...others] = groupByState(last);
  return others.map((minority) => {
    const stateOf = ([read]: readonly Read[]): Json => hideSecrets(read.completion.value);
    const { path, words } = locateDifference(stateOf(minority), stateOf(majority), 'state');
    // Without a majority, nothing says which side is wrong.
    const blamed = minority.length < majority.length ? minority : [...majority, ...minority];
    const rows = [
      [listDevices(minority), { wrong: words[0] }],
      [listDevices(majority), blamed === minority ? words[1] : { wrong: words[1] }],
    ];
    return {
      title: `Different state on ${listDevices(blamed)}`,
      kind: 'different state',
      sentence:
        `The devices differ at ${path}: ${words[0]} on ${listDevices(minority)}, ` +
        `but ${words[1]} on ${listDevices(majority)}.`,
      explanation: 'The run healed all faults, and waited for settleMs. This is the first difference.',
      nodes: blamed.map(({ device }) => device),
      operations: [minority[0].invoke.index, majority[0].invoke.index],
      figures: [{ shape: 'table', title: 'The first difference', columns: ['device', path], rows }],
    };
  });
}

/** For a target's own edits, whose effects are unknown. */
export const ownEditRules: DeviceRules = {
  read: 'read',
  noun: 'edit',
  findPending: findDisagreement,
  whyUntested: ({ reads }, device) =>
    groupByState(reads.filter((read) => read.device === device)).length > 1
      ? undefined
      : 'showed the same state in every read',
};
