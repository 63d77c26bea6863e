/**
 * Registers in a store that copies its writes to replicas later. Such a store may lose writes in a failover, and still
 * promises that its replicas agree in the end. So the test ends with a comparison of their copies.
 */
import { durability } from '../../checkers/durability/checker.ts';
import { linearizable } from '../../checkers/linearizable/index.ts';
import { models } from '../../checkers/models/index.ts';
import { convergence } from '../../checkers/replication/convergence.ts';
import { op, phases } from '../../harness/generator/index.ts';
import type { Checker } from '../../harness/history/checker.ts';
import type { Operation } from '../../harness/history/operation.ts';
import { defineWorkload, is } from '../../harness/run/target/define-workload.ts';
import { readEveryKey } from './keys.ts';
import { readWriteOperations, readsAndWrites } from './read-write.ts';
import { attempts } from './contention.ts';

/** Hides `copies` operations from a register checker. They come last, so all other entries keep their index. */
function ignoringCopies<Inner extends Checker>(checker: Inner): Checker & Pick<Inner, 'name'> {
  const isKept = ({ f }: Operation): boolean => f !== 'copies';
  return { name: checker.name, check: (history, context) => checker.check(history.filter(isKept), context) };
}

export const replicas = defineWorkload({
  ...readsAndWrites,
  name: 'replicas',
  summary: 'read and write registers under many keys; in the end, all replicas must have the same values',
  operations: {
    ...readWriteOperations,
    copies: {
      does: '{ key } waits until all replicas are up to date, and returns their values by node',
      returns: is.record(is.json),
    },
  },
  finalGenerator: ({ keys }) =>
    phases(
      readEveryKey(keys),
      readEveryKey(keys, () => attempts(op('copies'))),
    ),
  checkers: [convergence, durability(), ignoringCopies(linearizable(models.register))],
});
