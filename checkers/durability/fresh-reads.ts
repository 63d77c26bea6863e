/**
 * The guarantee of strict quorums with R + W > N, for keys with siblings: a read sees every write and delete that
 * was acknowledged before it began, or one that replaced it. So each read must pass the test that `durability` applies
 * to the last one. That is weaker than linearizability: two reads may disagree about a write that has not ended.
 */
import type { Json } from '../../harness/base/json.ts';
import { plural } from '../../harness/base/words.ts';
import type { Verdict } from '../../harness/history/checker.ts';
import type { Call } from '../../harness/history/operation.ts';
import { Elements, firstChangeIndex } from '../common/elements.ts';
import { finding, verdictOn } from '../common/findings.ts';
import type { WorkloadChecker } from '../common/known-functions.ts';
import { perKey } from '../common/per-key.ts';
import { findSiblingLosses } from './siblings.ts';
import { explainRead, isRead, Value } from './values.ts';

function judge(calls: readonly Call[]): Verdict {
  const values = new Elements(Value);
  const firstChange = firstChangeIndex(calls);
  const reads = calls.filter(isRead).filter(({ invoke }) => invoke.index > firstChange);
  const stale = reads.flatMap((read) => {
    const begun = calls.filter(({ invoke }) => invoke.index < read.completion.index);
    return findSiblingLosses(begun, values, read).slice(-1);
  });
  const staleReads = finding('stale', stale, (loss) => ({
    ...explainRead(loss, 'stale read'),
    title: `A read missed a ${loss.write.invoke.f}`,
    kind: 'stale read',
  }));
  const examined = { judged: reads.length, what: 'reads after an acknowledged write' };
  return verdictOn(plural(reads.length, 'read'), [staleReads], { reads: reads.length }, examined);
}

/**
 * Fails if a read misses a change that was acknowledged before it began.
 *
 * @param isStrict whether all operations on this key used strict quorums. Other keys are not judged.
 */
export function freshReads(isStrict: (key: Json) => boolean = () => true): WorkloadChecker {
  return perKey({
    name: 'fresh-reads',
    functions: ['write', 'delete', 'read'],
    harmless: ['copies'],
    judge: (calls) => judge(calls.filter(({ invoke: { key = null } }) => isStrict(key))),
  });
}
