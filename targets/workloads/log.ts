/** The workloads of the replicated stores (targets/lib/replicated-log). */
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
export const logWorkloads: readonly Workload[] = [kv, register, append, counter, set, txn];

/** Also has the workloads that need the client of targets/lib/replicated-log. */
export const storeWorkloads: readonly Workload[] = [...logWorkloads, deletes, largeValues];
