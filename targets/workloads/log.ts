/**
 * The workloads of replicated stores (targets/lib/replicated-log), one line each. Every target with such a store
 * uses all of them.
 */
import type { Workload } from '../../harness/run/target/workload.ts';
import { append } from './append.ts';
import { counter } from './counter.ts';
import { kv } from './kv.ts';
import { register } from './register.ts';
import { set } from './set.ts';
import { deletes } from './store/deletes.ts';
import { largeValues } from './store/large-values.ts';
import { txn } from './txn.ts';

/** The workloads for a replicated key-value store: `kv`, `register`, `append`, `counter`, `set` and `txn`. */
// prettier-ignore
export const logWorkloads: readonly Workload[] = [
  kv,
  register,
  append,
  counter,
  set,
  txn,
];

/** With the workloads that need the client of targets/lib/replicated-log. */
export const storeWorkloads: readonly Workload[] = [...logWorkloads, deletes, largeValues];
