/**
 * etcd, for the reports of its robustness tests. requests.ts reads their operations, store.ts applies them, and
 * revisions.ts shortens the search. past.ts adds the watches and the reads of past revisions.
 */
import { UsageError } from '../../../harness/base/errors.ts';
import { defineModel } from '../model.ts';
import type { ModelOperation } from '../operation.ts';
import { actionsOf, requestOf, responseOf } from './requests.ts';
import type { Action, ActionResult, Entry, Request, Response } from './requests.ts';
import { foresee, revisionMonitor } from './revisions.ts';
import { EMPTY, stepStore, type Store } from './store.ts';

const ENTRIES_SHOWN = 2;

export function entryWords(entries: readonly Entry[]): string {
  const shown = entries
    .slice(0, ENTRIES_SHOWN)
    .map(({ key, value, modified }) => `${key} = ${value} @${modified}`);
  const more = entries.length - shown.length;
  return `[${shown.join(', ')}${more > 0 ? `, ${more} more` : ''}]`;
}

function actionWords(action: Action, result: ActionResult | undefined): string {
  if (action.does === 'put') return `put ${action.key} ${action.value}`;
  if (action.does === 'delete') return `delete ${action.key}${result?.count === 0 ? ' (absent)' : ''}`;
  const keys = action.end === '' ? action.key : `${action.key}…`;
  return `get ${keys}${result === undefined ? '' : ` ${entryWords(result.entries)}`}`;
}

function conditionWords({ conditions }: Request, response: Response | undefined): string {
  if (conditions.length === 0) return '';
  const tests = conditions.map(
    ({ key, field, expected }) => `${key} ${field === 'version' ? 'v' : '@'}${expected}`,
  );
  return `if ${tests.join(' and ')}${response?.hasSucceeded === false ? ' (no)' : ''}: `;
}

export function describe(operation: ModelOperation): string {
  const { f } = operation;
  if (f === 'defragment') return f;
  const request = requestOf(operation);
  const response = responseOf(operation);
  if (f === 'compact')
    return `compact ${request.revision} → ${response === undefined ? '?' : response.refusal || 'ok'}`;
  const outcome = response === undefined ? '?' : `revision ${response.revision}`;
  if (f !== 'range' && f !== 'txn') return `${f} ${request.lease} → ${outcome}`;
  const actions = response === undefined ? request.onSuccess : actionsOf(request, response);
  const done = actions.map((action, place) => actionWords(action, response?.results.at(place))).join(', ');
  const asOf = request.revision > 0 ? ` as of ${request.revision}` : '';
  return `${conditionWords(request, response)}${done || 'nothing'}${asOf} → ${outcome}`;
}

/** The model of an etcd that begins empty. Its leases do not expire. */
export const etcd = defineModel<Store>({
  name: 'etcd',
  summary: "etcd's keys, revisions and leases, as its robustness tests record them",
  operations: {
    range: 'returns the keys in a range',
    txn: 'compares, and then gets, puts or deletes',
    leaseGrant: 'grants a lease',
    leaseRevoke: 'ends a lease, and deletes its keys',
    compact: 'discards the revisions before the given revision',
    defragment: 'changes nothing',
  },
  init(value = null) {
    if (value === null) return EMPTY;
    throw new UsageError('the etcd model always starts empty; omit --init');
  },
  step: stepStore,
  pure(operation) {
    if (operation.f !== 'txn') return operation.f === 'range';
    const request = requestOf(operation);
    const response = responseOf(operation);
    const actions =
      response === undefined ? [...request.onSuccess, ...request.onFailure] : actionsOf(request, response);
    return actions.every(({ does }) => does === 'get');
  },
  monitors: [revisionMonitor],
  foresee,
  describe,
  describeState: ({ revision, entries }) =>
    `revision ${revision} ${entryWords(entries.toSorted((a, b) => b.modified - a.modified))}`,
});
