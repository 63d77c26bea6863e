/**
 * Durability: what a store has acknowledged is still there in the end. Clients `write` different values under many
 * keys, and may `delete` a key. After the last fault, each key is read once more, and the last read of a key decides.
 * The checker tells apart
 *
 * - lost values: an acknowledged one is missing, and no write can have replaced it,
 * - stale ones: an older value is in their place,
 * - resurrected ones: a value is back that had been replaced or deleted,
 * - duplicated ones: a read shows a value twice,
 * - unexpected ones: a read shows a value that no client had written, or whose write had failed,
 * - unread ones: no read began after their write and the last fault. The summary counts them, and they prove nothing.
 *
 * It needs no order of all operations. So it also judges systems that are not linearizable.
 */
import type { Checker, Problem, Verdict } from '../../harness/history/checker.ts';
import { weighed } from '../../harness/history/examined.ts';
import { isClient, pairCalls, type Call } from '../../harness/history/operation.ts';
import type { Json } from '../../harness/json.ts';
import { byKey, entriesOf } from '../holds.ts';
import { callWords, show } from '../../harness/history/words.ts';
import { addKeyLives, type Damage, type Locator } from '../key-life.ts';
import { blame, labelledCalls } from '../workloads/blame.ts';
import { count, leftOutOf } from '../weaker/client-calls.ts';
import { Elements, elementsIn, unexpected } from '../workloads/elements.ts';
import { finding, verdictOn } from '../workloads/findings.ts';
import { perKey } from '../workloads/per-key.ts';
import { lossesInRegister, valueOf } from './register.ts';
import { lossesAmongSiblings } from './siblings.ts';
import { explain, isRead, Value, type Loss, type LossFound, type Read } from './values.ts';

export interface DurabilityOptions {
  /**
   * True: a read returns a list with all concurrent values, and a write those that it replaced. Default: a read returns
   * one value, or null.
   */
  readonly siblings?: boolean;
  /** Reads from the logs where keys are and when they moved, for the figures of a failure. */
  readonly locate?: Locator;
}

const FUNCTIONS = ['write', 'delete', 'read'];

/** The values that a read shows. */
function shownBy(read: Read, siblings: boolean): readonly Json[] {
  if (siblings) return elementsIn(read);
  const { value } = read.completion;
  return value === null ? [] : [value];
}

/** Judges the operations on one key. Reads that begin before the entry `quietFrom` can miss values. */
function judge(calls: readonly Call[], siblings: boolean, quietFrom: number): Verdict {
  const values = new Elements(Value);
  for (const call of calls) if (call.invoke.f !== 'read') values.of(valueOf(call)).attempt(call);
  const reads = calls.filter(isRead);
  const repeated = reads.flatMap((read) => {
    const shown = shownBy(read, siblings).map((value) => values.of(value));
    for (const value of shown) value.appear(read);
    const twice = shown.find((value, at) => shown.indexOf(value) !== at);
    return twice === undefined ? [] : [{ value: twice.value, read }];
  });
  const all = values.all().filter(({ value }) => value !== null);
  const last = reads.findLast(({ invoke }) => invoke.index > quietFrom);
  const losses = last === undefined ? [] : lossesIn(calls, values, last, siblings);
  const lossesOf = (kind: Loss): readonly LossFound[] => losses.filter((loss) => loss.kind === kind);
  return verdictOn(
    `${count(all.length, 'value')}, ${count(reads.length, 'read')}`,
    [
      finding('lost', lossesOf('lost'), explain),
      finding('stale', lossesOf('stale'), explain),
      finding('resurrected', lossesOf('resurrected'), explain),
      finding('duplicated', repeated, duplicated),
      finding(
        'unexpected',
        all.filter(({ unexpectedIn }) => unexpectedIn !== undefined),
        (value) => unexpected('Value', value),
      ),
    ],
    { reads: reads.length },
  );
}

function lossesIn(
  calls: readonly Call[],
  values: Elements<Value>,
  last: Read,
  siblings: boolean,
): readonly LossFound[] {
  return siblings ? lossesAmongSiblings(calls, values, last) : lossesInRegister(calls, values, last);
}

function duplicated({ value, read }: { readonly value: Json; readonly read: Read }): Problem {
  return {
    title: `Value ${show(value)} was duplicated`,
    explanation: `The read at operation ${read.invoke.index} shows it more than once.`,
    operations: entriesOf([read]),
    ...blame('duplicated value', read, `returned ${show(value)} more than once`),
    figures: [labelledCalls('A read that repeats a value', [read, callWords(read)])],
  };
}

/** Counts acknowledged changes. One is tested if a read of its key began after it and after the entry `quietFrom`. */
function coverageOf(calls: readonly Call[], quietFrom: number): { tested: number; unread: number } {
  const coverage = { tested: 0, unread: 0 };
  for (const own of byKey(calls)) {
    const last = own.findLast(isRead)?.invoke.index ?? -1;
    for (const { invoke, completion } of own) {
      if (invoke.f === 'read' || completion?.type !== 'ok') continue;
      coverage[last > quietFrom && last > completion.index ? 'tested' : 'unread']++;
    }
  }
  return coverage;
}

function withUnread(verdict: Verdict, unread: number): Verdict {
  const note = unread === 0 ? '' : ` No final read tested ${count(unread, 'acknowledged value')}.`;
  return { ...verdict, summary: `${verdict.summary}${note}`, details: { ...verdict.details, unread } };
}

/**
 * `durability`: false if the last read of a key lacks an acknowledged value, or if a read shows one that cannot be
 * there. `unknown` if no key was read after a write and after the last fault.
 */
export function durability({ siblings = false, locate }: DurabilityOptions = {}): Checker {
  return {
    name: 'durability',
    check(whole, context) {
      // This operation changes nothing, and is for the checker `convergence`.
      const history = whole.filter(({ f }) => f !== 'copies');
      const quietFrom = history.findLast((entry) => !isClient(entry))?.index ?? -1;
      const damages: Damage[] = [];
      const keys = perKey({
        name: 'durability',
        functions: FUNCTIONS,
        judge(calls) {
          const own = judge(calls, siblings, quietFrom);
          for (const { kind = '' } of own.problems) damages.push({ key: calls[0].invoke.key ?? null, kind });
          return own;
        },
      });
      const verdict = addKeyLives(keys.check(history, context) as Verdict, damages, {
        ...context,
        history,
        locate,
      });
      const { known = [], others = [] } = Object.groupBy(pairCalls(history), ({ invoke: { f } }) =>
        FUNCTIONS.includes(f) ? 'known' : 'others',
      );
      const { tested, unread } = coverageOf(known, quietFrom);
      const remedy =
        others.length > 0
          ? `The checker knows the functions ${FUNCTIONS.join(', ')}.`
          : 'Let the test end with a read of each key, after the last write and the last fault.';
      const examined = {
        judged: tested,
        what: 'acknowledged writes with a final read',
        leftOut: leftOutOf(others),
        remedy,
      };
      return weighed({ ...withUnread(verdict, unread), examined });
    },
  };
}
