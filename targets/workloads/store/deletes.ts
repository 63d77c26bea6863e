/**
 * Registers that are deleted and written again, by clients that sometimes misnumber their commands. A delete that is
 * lost, or repeated after a later write, shows in the next read.
 *
 * A misnumbered write has the sequence number 0, or one that its session has used. The store may refuse it. But if the
 * store acknowledges it, it must take effect like any other write.
 */
import { linearizable } from '../../../checkers/linearizable/index.ts';
import { models } from '../../../checkers/models/index.ts';
import { fromFunction } from '../../../harness/generator/index.ts';
import type { Workload } from '../../../harness/run/target/workload.ts';
import { MISNUMBERINGS } from '../../lib/replicated-log/client.ts';
import { onManyKeys } from '../keys.ts';
import { register } from '../register.ts';

const FUNCTIONS = ['read', 'read', 'write', 'write', 'write', 'misnumbered', 'delete', 'delete'];
/** Every delete leaves the same value, which makes a key harder to check. So keys are used more briefly. */
const SHORT = { operations: 60, processes: 10 };

const updates = fromFunction((index, { random }) => {
  const f = random.pick(FUNCTIONS);
  if (f !== 'misnumbered') return { f, value: f === 'write' ? index : null };
  return { f: 'write', value: { number: index, misnumbered: random.pick(Object.keys(MISNUMBERINGS)) } };
});

export const deletes: Workload = {
  ...register,
  name: 'deletes',
  summary:
    'write, delete and read registers, sending some requests with wrong sequence numbers; must be linearizable',
  operations: {
    read: register.operations.read,
    write:
      '{ key, value } sets the value; if the value has "misnumbered", the client sends a wrong sequence number',
    delete: '{ key } removes the value',
  },
  generator: (options) => onManyKeys(options, () => ({ updates }), SHORT),
  checkers: [linearizable(models.kv)],
};
