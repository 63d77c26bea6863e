/** A source of unique ids: `generate` returns an id, and no two calls may return the same one. */
import type { Problem, Verdict } from '../../harness/history/checker.ts';
import type { Call } from '../../harness/history/operation.ts';
import type { Json } from '../../harness/base/json.ts';
import { entriesOf, withUnusable } from '../common/calls.ts';
import { Values } from '../common/values.ts';
import { show } from '../../harness/history/words.ts';
import { plural } from '../../harness/base/words.ts';
import { answered, isBlank } from '../common/elements.ts';
import { finding, verdictOn } from '../common/findings.ts';
import type { WorkloadChecker } from '../common/known-functions.ts';
import { perKey } from '../common/per-key.ts';
import { blame } from '../common/blame.ts';

const CALLS_NAMED = 8;
const NIL_REMEDY =
  'These calls returned nil, which may hide a repeated id. Record a call without an id as failed, or pass ' +
  '--nil-reads unknown to splitbrain check.';

interface Repeated {
  readonly value: Json;
  readonly calls: readonly Call[];
}

function duplicated({ value, calls }: Repeated): Problem {
  const named = calls.slice(0, CALLS_NAMED);
  const places = named.map(({ completion }) => completion?.index).join(', ');
  return {
    title: `Id ${show(value)} was generated ${calls.length} times`,
    explanation: `Operations that returned this id: ${places}${calls.length > named.length ? ', …' : ''}.`,
    operations: entriesOf(named),
    ...blame('duplicated id', calls[1], `returned the id ${show(value)}, which another call got as well`),
  };
}

function judge(calls: readonly Call[]): Verdict {
  const generated = answered(calls, 'generate');
  const ids = new Values();
  // Plain arrays, because an object for each id would take more time than all the rest.
  const first: (Call | undefined)[] = [];
  const repeated = new Map<number, Call[]>();
  for (const call of generated) {
    const id = ids.idOf(call.completion.value);
    const known = first[id];
    if (known === undefined) first[id] = call;
    else repeated.getOrInsert(id, [known]).push(call);
  }
  const found = [...repeated].map(([id, sameId]) => ({ value: ids.at(id), calls: sameId }));
  const checked = plural(generated.length, 'id');
  const examined = {
    // A single id cannot be a duplicate.
    judged: generated.length > 1 ? generated.length : 0,
    what: 'generated ids',
    remedy: 'At least two calls of generate must succeed, each with its id as the value.',
  };
  const findings = [finding('duplicated', found, duplicated)];
  const verdict = verdictOn(checked, findings, { generated: generated.length }, examined);
  return withUnusable(verdict, calls.filter(isBlank), NIL_REMEDY);
}

/** Fails if two calls returned the same id. `unknown` if fewer than two returned one. */
export const uniqueIds: WorkloadChecker = perKey({
  name: 'unique-ids',
  prefixClosed: true,
  functions: ['generate'],
  judge,
});
