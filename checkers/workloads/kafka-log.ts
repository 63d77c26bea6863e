/** One log of the workload `kafka` (kafka.ts): the messages that calls showed at its offsets, and its anomalies. */
import type { Json } from '../../harness/base/json.ts';
import { firstIndexWhere } from '../../harness/base/searching.ts';
import { precedes, type Call, type ProcessId } from '../../harness/history/operation.ts';
import { show } from '../../harness/history/words.ts';
import { Element, Elements, type Answered } from '../common/elements.ts';

export type Pair = readonly [offset: number, message: Json];

/** The rule that each kind of violation breaks. Causes come before their usual consequences. */
export const RULES = {
  'inconsistent offset': 'Each offset must hold only one message.',
  'duplicated message': 'Each message must have only one offset.',
  'unexpected message': 'A log must contain only messages that were sent to it.',
  'lost message': 'A poll must not skip messages. No other poll returned this one either.',
  'skipped message': 'A poll must not skip messages. Another poll returned this one.',
  'nonmonotonic poll': 'A poll must return increasing offsets, starting at the requested offset.',
  'nonmonotonic send': 'The messages of one client must get increasing offsets.',
  'uncommitted offset': 'A consumer that starts at the committed offset must not miss unprocessed messages.',
};

export interface Anomaly {
  readonly kind: keyof typeof RULES;
  /** The name of the log. */
  readonly value: string;
  readonly culprit: Call;
  /** Completes "Poll on n1 …". */
  readonly did: string;
  /** The call that the culprit contradicts. */
  readonly witness: Call | undefined;
}

/** A send or a poll showed this message at this offset. */
interface Sighting {
  readonly offset: number;
  readonly message: Message;
  readonly call: Call;
}

class Message extends Element {
  firstSighting: Sighting | undefined;
  isPolled = false;
  isInFinalPoll = false;
}

/** Record all sends, then all polls, and only then check offsets: the first check sorts the offsets once. */
export class Log {
  readonly messages = new Elements(Message);
  /** At most one anomaly of each kind for each offset, however many polls show it. */
  readonly anomalies = new Map<string, Anomaly>();
  readonly name: string;
  /** The last final poll that found no further message. */
  emptyFinalPoll: Call | undefined;
  readonly #byOffset = new Map<number, Sighting>();
  readonly #lastSent = new Map<ProcessId, { readonly offset: number; readonly call: Call }>();
  #sorted: readonly Sighting[] | undefined;
  #highestPolled: Sighting | undefined;
  #committed = -1;

  constructor(name: string) {
    this.name = name;
  }

  /** `offset` is undefined if the send was not acknowledged. */
  recordSend(call: Call, offset: number | undefined): void {
    const message = this.messages.of(call.invoke.value);
    message.attempt(call);
    if (offset === undefined) return;
    this.#recordSighting({ offset, message, call });
    const last = this.#lastSent.get(call.invoke.process);
    this.#lastSent.set(call.invoke.process, { offset, call });
    if (last === undefined || last.offset < offset) return;
    const did = `got ${this.#describeOffset(offset)}, after the same client had received offset ${last.offset}`;
    this.#report('nonmonotonic send', offset, call, did, last.call);
  }

  recordPoll(call: Answered, pairs: readonly Pair[], { isFinal }: { isFinal: boolean }): void {
    for (const [offset, value] of pairs) {
      const message = this.messages.of(value);
      this.#recordSighting({ offset, message, call });
      if (call.completion.type === 'ok') {
        message.isPolled = true;
        message.isInFinalPoll ||= isFinal;
        if (offset > (this.#highestPolled?.offset ?? -1)) this.#highestPolled = { offset, message, call };
      }
      const wasSentInTime = message.begun !== undefined && !precedes(call.completion, message.begun.invoke);
      if (wasSentInTime) continue;
      const why = message.whyAbsent(call.completion.index);
      if (why === undefined) continue;
      const did = `returned ${show(value)} at ${this.#describeOffset(offset)}, but ${why}`;
      this.#report('unexpected message', offset, call, did, message.failed ?? message.begun);
    }
  }

  /** The offsets must increase from `from` on, and pass over no offset that is known to hold a message. */
  checkPolledOffsets(call: Call, from: number, offsets: readonly number[]): void {
    const lowestAllowedAt = (place: number): number => (place === 0 ? from : offsets[place - 1] + 1);
    const backwards = offsets.findIndex((offset, place) => offset < lowestAllowedAt(place));
    if (backwards >= 0) {
      const why = backwards === 0 ? `though it began at ${from}` : `after offset ${offsets[backwards - 1]}`;
      const did = `returned ${this.#describeOffset(offsets[backwards])} ${why}`;
      this.#report('nonmonotonic poll', offsets[backwards], call, did);
      return;
    }
    for (const [place, offset] of offsets.entries()) {
      const skipped = this.#firstBetween(lowestAllowedAt(place), offset);
      if (skipped === undefined) continue;
      const { isPolled, value } = skipped.message;
      const did = `skipped ${show(value)} at ${this.#describeOffset(skipped.offset)}, and returned offset ${offset}`;
      this.#report(isPolled ? 'skipped message' : 'lost message', skipped.offset, call, did, skipped.call);
    }
  }

  /** Reports the messages that no poll returned, though one returned a later message. Needs the whole history. */
  checkUnpolled(): void {
    const last = this.#highestPolled;
    if (last === undefined) return;
    for (const { offset, message, call } of this.#byOffset.values()) {
      if (message.isPolled || offset >= last.offset) continue;
      const did = `returned offset ${last.offset}, but not ${show(message.value)} at ${this.#describeOffset(offset)}`;
      this.#report('lost message', offset, last.call, did, call);
    }
  }

  /** A commit has begun. Its client has processed the messages, even if the commit fails for some of its logs. */
  recordCommit(offset: number): void {
    this.#committed = Math.max(this.#committed, offset);
  }

  /** Some systems list the last processed offset, and others the next one. Both are right. */
  checkListedOffset(call: Call, offset: number): void {
    const skipped = this.#firstBetween(this.#committed + 1, offset);
    if (skipped === undefined) return;
    const did = `returned ${this.#describeOffset(offset)}, but no client had committed offset ${skipped.offset}`;
    this.#report('uncommitted offset', offset, call, did, skipped.call);
  }

  #recordSighting(sighting: Sighting): void {
    const { offset, message, call } = sighting;
    const occupant = this.#byOffset.getOrInsert(offset, sighting);
    const first = (message.firstSighting ??= sighting);
    if (occupant.message === message && first.offset === offset) return;
    const did = `placed ${show(message.value)} at ${this.#describeOffset(offset)}, but a`;
    if (occupant.message !== message) {
      const other = `${occupant.call.invoke.f} placed ${show(occupant.message.value)} there`;
      this.#report('inconsistent offset', offset, call, `${did} ${other}`, occupant.call);
    }
    if (first.offset !== offset) {
      const other = `${first.call.invoke.f} placed it at offset ${first.offset}`;
      this.#report('duplicated message', offset, call, `${did} ${other}`, first.call);
    }
  }

  /** The first message at `from` or later, and before `to`. */
  #firstBetween(from: number, to: number): Sighting | undefined {
    const sorted = (this.#sorted ??= [...this.#byOffset.values()].sort((a, b) => a.offset - b.offset));
    const first = sorted.at(firstIndexWhere(0, sorted.length, (at) => sorted[at].offset >= from));
    return first !== undefined && first.offset < to ? first : undefined;
  }

  #describeOffset(offset: number): string {
    return `offset ${offset} of log ${show(this.name)}`;
  }

  #report(kind: Anomaly['kind'], offset: number, culprit: Call, did: string, witness?: Call): void {
    this.anomalies.getOrInsert(`${kind} ${offset}`, { kind, value: this.name, culprit, did, witness });
  }
}
