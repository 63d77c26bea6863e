/**
 * Devices end with the same state. Only their last reads are judged, because an engine may show anything while it
 * rebases its pending edits.
 */
import { type Json, equal, isJsonObject } from '../../harness/base/json.ts';
import { hideSecrets } from '../../harness/base/passwords.ts';
import type { Problem } from '../../harness/history/checker.ts';
import { show } from '../../harness/history/words.ts';
import { type DeviceHistory, type DeviceRules, groupByState } from './checker.ts';
import {
  findMissing,
  findRepeated,
  findSilence,
  findSwap,
  findUnexpected,
  listDevices,
  listDue,
} from './elements.ts';

/** Characters that are shown on each side of a difference between two texts. */
const AROUND = 15;
const SORT = 'The order is part of the state. If it means nothing, sort the list in read().';

/** For edits that add unique numbers to a list. */
export function convergenceRules(survivesRestart: boolean): DeviceRules {
  const noun = 'edit';
  return {
    read: 'read',
    noun,
    findDoubt: findSilence,
    findPending(run) {
      const due = new Set(listDue(run, survivesRestart));
      const kept = new Set(run.last.flatMap(({ items }) => items));
      const owed = run.writes.filter(
        (write) => due.has(write) || (kept.has(write.invoke.value) && write.completion?.type !== 'fail'),
      );
      const [usual, ...others] = groupByState(run.last);
      return [
        ...findRepeated(run, run.last, noun, 'Each edit must take effect once.'),
        ...findUnexpected(run, run.last, noun),
        ...findMissing(run, noun, () => owed),
        ...others.flatMap(([read]) => findSwap(run, read, usual[0], SORT)),
      ];
    },
  };
}

type Part = Json | undefined;

const isList = (part: Part): part is readonly Json[] => Array.isArray(part);
const isSame = (one: Part, other: Part): boolean =>
  one === undefined || other === undefined ? one === other : equal(one, other);

/** The first place at which two states differ, and what each has there. */
function locateDifference(one: Part, other: Part, path: string): { path: string; words: string[] } {
  const findPlace = (left: ArrayLike<Json>, right: ArrayLike<Json>): number => {
    let place = 0;
    while (place < left.length && isSame(left[place], right[place])) place++;
    return place;
  };
  if (typeof one === 'string' && typeof other === 'string') {
    const place = findPlace(one, other);
    const [from, to] = [Math.max(0, place - AROUND), place + AROUND];
    const cut = (text: string): string =>
      `${from > 0 ? '…' : ''}${text.slice(from, to)}${to < text.length ? '…' : ''}`;
    return { path: `${path}[${place}]`, words: [one, other].map((text) => JSON.stringify(cut(text))) };
  }
  if (isList(one) && isList(other)) {
    const place = findPlace(one, other);
    return locateDifference(one.at(place), other.at(place), `${path}[${place}]`);
  }
  if (isJsonObject(one) && isJsonObject(other)) {
    const name = Object.keys({ ...one, ...other }).find((field) => !isSame(one[field], other[field]));
    if (name !== undefined) return locateDifference(one[name], other[name], `${path}.${name}`);
  }
  return { path, words: [one, other].map((part) => (part === undefined ? 'nothing' : show(part))) };
}

function findDisagreement({ last }: DeviceHistory): Problem[] {
  const [usual, ...others] = groupByState(last);
  return others.map((odd) => {
    const [one, other] = [odd, usual].map(([{ completion }]) => hideSecrets(completion.value));
    const { path, words } = locateDifference(one, other, 'state');
    // Without a majority, nothing says which side is wrong.
    const blamed = odd.length < usual.length ? odd : [...usual, ...odd];
    const rows = [
      [listDevices(odd), { wrong: words[0] }],
      [listDevices(usual), blamed === odd ? words[1] : { wrong: words[1] }],
    ];
    return {
      title: `Different state on ${listDevices(blamed)}`,
      kind: 'different state',
      sentence:
        `The devices differ at ${path}: ${words[0]} on ${listDevices(odd)}, ` +
        `but ${words[1]} on ${listDevices(usual)}.`,
      explanation: 'The run healed all faults, and waited for settleMs. This is the first difference.',
      nodes: blamed.map(({ device }) => device),
      operations: [odd[0].invoke.index, usual[0].invoke.index],
      figures: [{ shape: 'table', title: 'The first difference', columns: ['device', path], rows }],
    };
  });
}

/** For a target's own edits, whose effects are unknown. */
export const ownEditRules: DeviceRules = {
  read: 'read',
  noun: 'edit',
  findPending: findDisagreement,
  findDoubt: ({ reads }, device) =>
    groupByState(reads.filter((read) => read.device === device)).length > 1
      ? undefined
      : 'showed the same state in every read',
};
