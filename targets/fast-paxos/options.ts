/** Options of a Fast Paxos node. */
import {
  count,
  createOptionParser,
  defaultValues,
  flag,
  option,
  positive,
  type OptionValues,
} from '../lib/options.ts';
import { LOG_OPTIONS } from '../lib/replicated-log/options.ts';

/** Slots are decided independently, so the number of unanswered batches has no limit. */
const { maxInflight: _, ...SHARED_OPTIONS } = LOG_OPTIONS;

const OPTIONS = {
  ...SHARED_OPTIONS,
  heartbeatMs: option(positive, 50),
  /** False: classic rounds only, as in Multi-Paxos. */
  fastRounds: option(flag, true),
  /** True: acceptors recover from collisions themselves, one message delay sooner (section 3.2). */
  uncoordinated: option(flag, false),
  /** A slot that is not chosen after this time is recovered. */
  recoveryMs: option(positive, 100),
  /** A message without an answer is sent again after this time. */
  resendMs: option(positive, 150),
  /** Fast rounds begin after a fast quorum has responded for this time. */
  fastAfterMs: option(positive, 200),
  /** The highest tolerable share of slots with a collision. Above it, the coordinator returns to classic rounds. */
  collisionsMax: option(positive, 0.3),
  /** That share is measured over this many slots. Fewer are noisy, and more delay the return to classic rounds. */
  countedSlots: option(count, 64),
  /** How long classic rounds last after too many collisions. */
  restMs: option(positive, 3000),
  /** A node gives up on a client's request after this time. */
  patienceMs: option(positive, 3000),
  /** Number of outcomes that a node keeps, because its copy of a request can arrive after the entry is applied. */
  maxOutcomes: option(count, 4096),
};

export type FastPaxosOptions = OptionValues<typeof OPTIONS>;

export const DEFAULTS = defaultValues(OPTIONS);

export const fastPaxosOptions = createOptionParser('fast-paxos', OPTIONS);
