/**
 * Reads requests and responses as etcd's robustness tests save them. Go leaves out empty fields or writes them as null,
 * so a missing number is 0, and a missing text or list is empty.
 */
import { UsageError } from '../../../harness/base/errors.ts';
import { isJsonObject, type Json, type JsonObject } from '../../../harness/base/json.ts';
import { show } from '../../../harness/history/words.ts';
import type { ModelOperation } from '../operation.ts';

export interface Range {
  readonly does: 'get';
  readonly key: string;
  /** Exclusive. Empty for a single key. */
  readonly end: string;
  /** 0 for no limit. */
  readonly limit: number;
  readonly hasValues: boolean;
}

export type Action =
  | Range
  | { readonly does: 'put'; readonly key: string; readonly value: string; readonly lease: string }
  | { readonly does: 'delete'; readonly key: string };

export interface Condition {
  readonly key: string;
  readonly field: 'version' | 'modified';
  readonly expected: number;
}

/** A range is a transaction of one action. Fields that do not belong to the function are empty. */
export interface Request {
  readonly conditions: readonly Condition[];
  readonly onSuccess: readonly Action[];
  readonly onFailure: readonly Action[];
  /** The revision to read or to compact. A range reads the latest one if this is 0. */
  readonly revision: number;
  readonly lease: string;
}

export interface Entry {
  readonly key: string;
  /** As JSON, or `#` and the hash that stands for a long value. */
  readonly value: string;
  /** The revision of the last put. */
  readonly modified: number;
  /** Number of puts since the key was created. 0 in older reports, which lack it. */
  readonly version: number;
}

export interface ActionResult {
  readonly entries: readonly Entry[];
  /** The keys in a range, also beyond its limit; or the deleted keys. */
  readonly count: number;
}

export interface Response {
  readonly revision: number;
  readonly hasSucceeded: boolean;
  readonly results: readonly ActionResult[];
  /** Why etcd refused a compaction. Empty if it did not. */
  readonly refusal: string;
}

export const NO_LEASE = '0';

/** Caches, because a search asks about each operation many times. */
const requests = new WeakMap<JsonObject, Request>();
const responses = new WeakMap<JsonObject, Response>();

export function requestOf({ f, argument }: ModelOperation): Request {
  return cached(requests, argument, (input) => {
    // The request of a `txn` is in the field `Txn`, and so on.
    const name = f[0].toUpperCase() + f.slice(1);
    const body = asMap(input[name], name);
    return {
      conditions: mapsAt(body, 'Conditions').map(conditionOf),
      onSuccess: f === 'range' ? [rangeOf(body)] : mapsAt(body, 'OperationsOnSuccess').map(actionOf),
      onFailure: mapsAt(body, 'OperationsOnFailure').map(actionOf),
      revision: numberAt(body, 'Revision'),
      lease: leaseOf(body),
    };
  });
}

/** Undefined if the outcome is unknown. */
export function responseOf({ result }: ModelOperation): Response | undefined {
  if (result === undefined) return undefined;
  return cached(responses, result, (output) => {
    const { Range: range } = output;
    const txn = asMap(output['Txn'] ?? {}, 'Txn');
    return {
      revision: numberAt(output, 'Revision'),
      hasSucceeded: txn['Failure'] !== true,
      results: (isJsonObject(range) ? [range] : mapsAt(txn, 'Results')).map(resultOf),
      refusal: textAt(output, 'ClientError'),
    };
  });
}

export function actionsOf({ onSuccess, onFailure }: Request, { hasSucceeded }: Response): readonly Action[] {
  return hasSucceeded ? onSuccess : onFailure;
}

function conditionOf(condition: JsonObject): Condition {
  const key = textAt(condition, 'Key');
  const version = numberAt(condition, 'ExpectedVersion');
  // A condition sets one of its two fields, and the other one is 0. A revision of 0 demands that the key is absent.
  if (version > 0) return { key, field: 'version', expected: version };
  return { key, field: 'modified', expected: numberAt(condition, 'ExpectedRevision') };
}

function actionOf(action: JsonObject): Action {
  const { Type: type } = action;
  if (type === 'range-operation') return rangeOf(asMap(action['Range'], 'Range'));
  if (type === 'delete-operation')
    return { does: 'delete', key: textAt(asMap(action['Delete'], 'Delete'), 'Key') };
  if (type !== 'put-operation')
    throw unreadable('Type', 'range-operation, put-operation or delete-operation', type);
  const put = asMap(action['Put'], 'Put');
  return { does: 'put', key: textAt(put, 'Key'), value: valueOf(put), lease: leaseOf(put) };
}

function rangeOf(range: JsonObject): Range {
  return {
    does: 'get',
    key: textAt(range, 'Start'),
    end: textAt(range, 'End'),
    limit: numberAt(range, 'Limit'),
    hasValues: range['KeysOnly'] !== true,
  };
}

function resultOf(result: JsonObject): ActionResult {
  const entries = mapsAt(result, 'KVs').map(entryFrom);
  return { entries, count: numberAt(result, 'Count') + numberAt(result, 'Deleted') };
}

export function entryFrom(entry: JsonObject): Entry {
  return {
    key: textAt(entry, 'Key'),
    value: valueOf(entry),
    modified: numberAt(entry, 'ModRevision'),
    version: numberAt(entry, 'Version'),
  };
}

export function valueOf(holder: JsonObject): string {
  const value = asMap(holder['Value'] ?? {}, 'Value');
  const hash = numberAt(value, 'Hash');
  return hash === 0 ? JSON.stringify(textAt(value, 'Value')) : `#${hash}`;
}

/** An id has 64 bits, so the history has it as text if a number would round it. */
function leaseOf(holder: JsonObject): string {
  return typeof holder['LeaseID'] === 'string' ? holder['LeaseID'] : String(numberAt(holder, 'LeaseID'));
}

function cached<T>(cache: WeakMap<JsonObject, T>, value: Json, parse: (object: JsonObject) => T): T {
  return cache.getOrInsertComputed(asMap(value, 'Input and Output'), parse);
}

export function asMap(value: Json | undefined, name: string): JsonObject {
  if (isJsonObject(value)) return value;
  throw unreadable(name, 'a map', value);
}

export function mapsAt(holder: JsonObject, name: string): JsonObject[] {
  const value = holder[name] ?? [];
  if (Array.isArray(value)) return (value as readonly Json[]).map((item) => asMap(item, name));
  throw unreadable(name, 'a list', value);
}

export function numberAt(holder: JsonObject, name: string): number {
  const value = holder[name] ?? 0;
  if (typeof value === 'number') return value;
  throw unreadable(name, 'a number', value);
}

export function textAt(holder: JsonObject, name: string): string {
  const value = holder[name] ?? '';
  if (typeof value === 'string') return value;
  throw unreadable(name, 'a string', value);
}

/** Undefined if the field is missing. */
export function flagAt(holder: JsonObject, name: string): boolean | undefined {
  const value = holder[name] ?? undefined;
  if (value === undefined || typeof value === 'boolean') return value;
  throw unreadable(name, 'true or false', value);
}

export function unreadable(name: string, expected: string, got: Json = null): UsageError {
  return new UsageError(
    `expected ${expected} in ${name}, as etcd's robustness tests write it, got ${show(got)}`,
  );
}
