/**
 * For registers whose reads identify the write that they saw: the versions of each key, with the write and the
 * reads of each version.
 *
 * This needs values that were written once, or a linearization (linearization.ts), which gives each read a write that
 * it may have seen. Otherwise a value that was written twice and read makes the key `unknown`, with the reason.
 *
 * Reads that no write explains are listed separately: their value was never written, or only by a write that failed,
 * or the write began after the read had returned. No consistency property allows such reads.
 */
import { canonical, type Json } from '../../harness/base/json.ts';
import type { Examined } from '../../harness/history/checker.ts';
import type { History } from '../../harness/history/operation.ts';
import { show } from '../../harness/history/words.ts';
import type { SearchLimits } from '../linearizable/search.ts';
import { casRegister } from '../models/cas-register.ts';
import { missed } from '../models/register.ts';
import { pairOf } from '../models/model.ts';
import { markRefusals } from '../common/refusals.ts';
import { byKey, clientCalls, type ClientCall } from './client-calls.ts';
import { linearization } from './linearization.ts';

/** A value that a key had, or may have had. */
export interface Version {
  readonly value: Json;
  /** Undefined for the initial value. */
  readonly write: ClientCall | undefined;
  /** Completed reads of the value, in order of invocation. */
  readonly reads: readonly ClientCall[];
}

export interface VersionedKey {
  /** Null if the history has no keys. */
  readonly key: Json;
  /** Why some read does not identify its write. Null if all do. */
  readonly why: string | null;
  /** A compare-and-set that did not match, on a key that is not known to be linearizable. It names no version. */
  readonly miss?: ClientCall | undefined;
  /** All versions. The initial one is included only if it was read. */
  readonly versions: readonly Version[];
  /** Reads that no write explains. */
  readonly garbage: readonly ClientCall[];
}

export interface VersionOptions {
  /** The initial value of every key. Default null. */
  readonly init?: Json | undefined;
  /**
   * True: compare-and-set is a read of the expected value and a write of the next value. False: it makes its key
   * unknown, unless the key is linearizable.
   */
  readonly cas?: boolean;
}

/** A read or a write, or both. */
export interface Access {
  readonly call: ClientCall;
  readonly reads?: Json;
  readonly writes?: Json;
}

/** Limits of the search for linearizations, for all keys together. */
const SEARCH_MS = 5000;
const SEARCH_BYTES = 2 ** 28;

const READS = new Set(['read', 'get']);
const WRITES = new Set(['write', 'put']);

/**
 * The values that the call read and wrote. Undefined if the call is neither a read nor a write. Neither is set if
 * the call proves nothing.
 */
export function accessOf(call: ClientCall): Access | undefined {
  const { f, argument, result } = call;
  if (READS.has(f)) return result === undefined ? { call } : { call, reads: result };
  if (WRITES.has(f)) return { call, writes: argument };
  if (f !== 'cas') return undefined;
  if (result === false) return { call };
  const [expected, next] = pairOf(call);
  return { call, reads: expected, writes: next };
}

/** Leaves out the crashed compare-and-sets that may not have happened: those whose value no certain call read. */
function withoutUnobserved(accesses: readonly Access[]): Access[] {
  const crashedCas = accesses.filter(
    ({ call, reads, writes }) => call.returned === undefined && reads !== undefined && writes !== undefined,
  );
  if (crashedCas.length === 0) return [...accesses];
  const writers = new Map(crashedCas.map((access) => [canonical(access.writes ?? null), access]));
  const unobserved = new Set(crashedCas);
  const happened = accesses.filter((access) => !unobserved.has(access));
  // The loop also visits the calls that it appends, so it follows chains of compare-and-sets.
  for (const { reads } of happened) {
    const writer = reads === undefined ? undefined : writers.get(canonical(reads));
    if (writer === undefined || !unobserved.has(writer)) continue;
    unobserved.delete(writer);
    happened.push(writer);
  }
  return happened.sort((a, b) => a.call.invoked - b.call.invoked);
}

/** The calls that read or wrote one value. */
interface Group {
  readonly value: Json;
  readonly calls: ClientCall[];
}

function addTo(groups: Map<string, Group>, value: Json, call: ClientCall): void {
  groups.getOrInsertComputed(canonical(value), () => ({ value, calls: [] })).calls.push(call);
}

/** Whether the write began before the read returned. Between processes, entries with equal times have no order. */
function mayFollow(read: ClientCall, { process, invoked, earliest }: ClientCall): boolean {
  return (read.returned ?? Infinity) >= (read.process === process ? invoked : earliest);
}

function versionsOf(key: Json, accesses: readonly Access[], init: Json): VersionedKey {
  // The initial value has a group too, though no call has written it.
  const writers = new Map<string, Group>([[canonical(init), { value: init, calls: [] }]]);
  const readers = new Map<string, Group>();
  for (const { call, reads, writes } of accesses) {
    if (writes !== undefined) addTo(writers, writes, call);
    if (reads !== undefined) addTo(readers, reads, call);
  }
  const versions: Version[] = [];
  const garbage: ClientCall[][] = [];
  for (const [name, { value, calls }] of readers) {
    const writes = writers.get(name)?.calls;
    if (writes === undefined) {
      garbage.push(calls);
      continue;
    }
    const write = writes.at(0);
    const isAmbiguous = writes.length > 1 || name === canonical(init);
    if (write !== undefined && isAmbiguous)
      return { key, why: explainAmbiguity(value, write, writes.at(1)), versions: [], garbage: [] };
    const isPossible = (read: ClientCall): boolean => write === undefined || mayFollow(read, write);
    garbage.push(calls.filter((call) => !isPossible(call)));
    versions.push({ value, write, reads: calls.filter(isPossible) });
  }
  for (const [name, { value, calls }] of writers) {
    if (readers.has(name)) continue;
    for (const write of calls) versions.push({ value, write, reads: [] });
  }
  return { key, why: null, versions, garbage: garbage.flat() };
}

function explainAmbiguity(value: Json, first: ClientCall, second: ClientCall | undefined): string {
  const what =
    second === undefined
      ? `holds ${show(value)} at first and is written again at index ${first.invoked}`
      : `is written ${show(value)} twice, at index ${first.invoked} and ${second.invoked}`;
  return `it ${what}, so it is unknown which write a read of that value saw`;
}

/** The `examined` field for these keys: their completed reads, including compare-and-sets that matched. */
export function examinedReads(keys: readonly VersionedKey[]): Examined {
  const allReads = keys.flatMap(({ versions, garbage }) => [
    ...garbage,
    ...versions.flatMap(({ reads }) => reads),
  ]);
  return {
    judged: allReads.filter(({ returned }) => returned !== undefined).length,
    what: 'reads',
    remedy: 'Writes alone cannot show a violation. Make sure that reads complete with `ok`.',
  };
}

/** The versions that the values of a key's calls identify. */
function versionsByValue(key: Json, calls: readonly ClientCall[], options: VersionOptions): VersionedKey {
  const { init = null, cas = false } = options;
  const accesses: Access[] = [];
  for (const call of calls) {
    const access = call.f === 'cas' && !cas ? undefined : accessOf(call);
    if (access === undefined) {
      const why = `operation ${call.invoked} is a "${call.f}", which is neither a read nor a write`;
      return { key, why, versions: [], garbage: [] };
    }
    accesses.push(access);
  }
  return { ...versionsOf(key, withoutUnobserved(accesses), init), miss: calls.find(missed) };
}

/** The call in the words of `casRegister`. Undefined if that model has no such call. */
function onRegister(call: ClientCall): ClientCall | undefined {
  const { f, argument } = call;
  if (READS.has(f)) return { ...call, f: 'read' };
  if (WRITES.has(f)) return { ...call, f: 'write' };
  return f === 'cas' && Array.isArray(argument) && argument.length === 2 ? call : undefined;
}

/** The versions along a linearization of a key's calls. Undefined if none was found. */
function versionsByOrder(
  calls: readonly ClientCall[],
  init: Json,
  limits: SearchLimits,
): Version[] | undefined {
  const renamed = calls.map(onRegister);
  if (!renamed.every((call) => call !== undefined)) return undefined;
  const order = linearization(renamed, { model: casRegister, init }, limits);
  if (order === undefined) return undefined;
  const versions: (Version & { reads: ClientCall[] })[] = [{ value: init, write: undefined, reads: [] }];
  for (const { call, reads, writes } of order.flatMap((each) => accessOf(each) ?? [])) {
    if (reads !== undefined && call.returned !== undefined) versions[versions.length - 1].reads.push(call);
    if (writes !== undefined) versions.push({ value: writes, write: call, reads: [] });
  }
  for (const { reads } of versions) reads.sort((a, b) => a.invoked - b.invoked);
  return versions[0].reads.length === 0 ? versions.slice(1) : versions;
}

/** The versions of every key, in order of first use. */
export function versionedKeys(history: History, options: VersionOptions = {}): VersionedKey[] {
  const keys = byKey(clientCalls(markRefusals(history)));
  const byValue = keys.map(({ key, calls }) => versionsByValue(key, calls, options));
  const deadline = performance.now() + SEARCH_MS;
  const limits = { memoryBytes: SEARCH_BYTES, remainingMs: () => deadline - performance.now() };
  return byValue.map((known, at) => {
    const doValuesSuffice = known.why === null && known.miss === undefined;
    const versions = doValuesSuffice
      ? undefined
      : versionsByOrder(keys[at].calls, options.init ?? null, limits);
    return versions === undefined ? known : { ...known, why: null, miss: undefined, versions };
  });
}
