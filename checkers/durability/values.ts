/** The values that clients wrote under one key, and the explanation of a read that has lost one. */
import type { Examined, Problem } from '../../harness/history/checker.ts';
import type { Call, Operation } from '../../harness/history/operation.ts';
import { entriesOf, leftOutOf } from '../common/calls.ts';
import { show } from '../../harness/history/words.ts';
import { Element, returnOf } from '../common/elements.ts';
import { blame, earlierWords, labelledCalls } from '../common/blame.ts';
import { isShort, showElements } from '../common/excerpt.ts';

/** A read that succeeded. It can show that there is no value. */
export type Read = Call & { readonly completion: Operation };

export class Value extends Element {
  /** History index at which the last attempt to write the value ended. Infinity if an attempt may still take effect. */
  settled = -1;

  override attempt(call: Call): void {
    super.attempt(call);
    if (call.completion?.type !== 'fail') this.settled = Math.max(this.settled, returnOf(call));
  }
}

export type Loss = 'lost' | 'stale' | 'resurrected';

/** Evidence against a read of a key. */
export interface LossFound {
  readonly kind: Loss;
  readonly value: Value['value'];
  /** The write or delete that the read does not reflect. */
  readonly write: Call;
  readonly read: Read;
  /** With siblings, a later write replaces only the values that its client had seen. */
  readonly hasSiblings?: true;
}

export function isRead(call: Call): call is Read {
  return call.invoke.f === 'read' && call.completion?.type === 'ok';
}

/** The `examined` field: how many acknowledged writes a final read tested, and the calls that no read tested. */
export function examinedWrites(judged: number, unread: readonly Call[]): Examined {
  return {
    judged,
    what: 'acknowledged writes',
    leftOut: leftOutOf(unread, () => false),
    remedy: 'End the test with a read of each key, after the last write and the last fault.',
  };
}

const WRONG: Readonly<Record<Loss, string>> = {
  lost: 'No other write can have replaced the value that is missing.',
  stale: 'That is older than the value that is missing.',
  resurrected: 'The returned value had already been replaced or deleted.',
};

const WRONG_AMONG_SIBLINGS: typeof WRONG = {
  ...WRONG,
  lost: 'A write replaces only the values that its client had seen, and no surviving write had seen this one.',
  stale: 'The result includes a value that the missing write had replaced.',
};

const KINDS: Readonly<Record<Loss, string>> = {
  lost: 'lost write',
  stale: 'stale value',
  resurrected: 'stale value came back',
};

export function explain(loss: LossFound): Problem {
  return explainRead(loss, 'last read');
}

/** `reader` is what the sentences call the read. */
export function explainRead({ kind, value, write, read, hasSiblings }: LossFound, reader: string): Problem {
  const { f, index, value: written } = write.invoke;
  const what = f === 'write' ? `write of ${show(written)}` : f;
  const change = f === 'write' ? `write ${show(written)}` : f;
  const result = read.completion.value;
  const got = hasSiblings ? showElements(result, [value]) : show(result);
  const isBack = kind === 'resurrected';
  const did = isBack ? `still returned ${show(value)} after ${change}` : `missed ${change}`;
  const expected = hasSiblings
    ? `siblings ${isBack ? 'without' : 'that include'} ${show(value)}`
    : `${f === 'write' ? show(written) : 'nothing'} or a value written later`;
  const why = (hasSiblings ? WRONG_AMONG_SIBLINGS : WRONG)[kind];
  return {
    title: `Value ${show(value)} ${kind === 'stale' ? 'was replaced by an older value' : `was ${kind}`}`,
    explanation:
      `The ${what} at operation ${index} had succeeded. The ${reader}, at operation ${read.invoke.index}, began ` +
      `later and returned ${got}. ${why}`,
    operations: entriesOf([write, read]),
    missed: index,
    ...blame(KINDS[kind], read, `${did}, which had been acknowledged ${earlierWords(write, read)}`),
    mismatch: { expected, got },
    ...(!isShort(result) && { labels: { [read.invoke.index]: `read → ${got}` } }),
    figures: [
      labelledCalls(
        `An acknowledged change, and the ${reader} of its key`,
        [write, `${change} acknowledged`],
        [read, `${reader} → ${got}`],
      ),
    ],
  };
}
