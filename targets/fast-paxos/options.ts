/**
 * Options of a Fast Paxos node.
 */
import type { JsonObject } from '../../harness/base/json.ts';
import { count, flag, optionsOf, positive } from '../lib/options.ts';
import { LOG_DEFAULTS, LOG_SETTINGS, type LogOptions } from '../lib/replicated-log/options.ts';

/** All times are in milliseconds. */
export interface FastPaxosOptions extends Omit<LogOptions, 'maxInflight'> {
  /** False: classic rounds only, as in Multi-Paxos. */
  readonly fastRounds: boolean;
  /** True: acceptors recover from collisions themselves, one message delay sooner (section 3.2). */
  readonly uncoordinated: boolean;
  /** A slot that is not chosen after this time is recovered. */
  readonly recoveryMs: number;
  /** A message without an answer is sent again after this time. */
  readonly resendMs: number;
  /** Fast rounds begin after a fast quorum has responded for this time. */
  readonly fastAfterMs: number;
  /**
   * The highest tolerable share of slots with a collision. Above it, the coordinator returns to classic
   * rounds.
   */
  readonly collisionsMax: number;
  /** That share is measured over this many slots. Fewer are noisy, and more delay the return to classic rounds. */
  readonly countedSlots: number;
  /** How long classic rounds last after too many collisions. */
  readonly restMs: number;
  /** A node gives up on a client's request after this time. */
  readonly patienceMs: number;
  /** Number of outcomes that a node keeps, because its copy of a request can arrive after the entry is applied. */
  readonly maxOutcomes: number;
}

/** Slots are decided independently, so the number of unanswered batches has no limit. */
const { maxInflight: _, ...SHARED_DEFAULTS } = LOG_DEFAULTS;
const { maxInflight: __, ...SHARED_SETTINGS } = LOG_SETTINGS;

export const DEFAULTS: FastPaxosOptions = {
  ...SHARED_DEFAULTS,
  heartbeatMs: 50,
  fastRounds: true,
  uncoordinated: false,
  recoveryMs: 100,
  resendMs: 150,
  fastAfterMs: 200,
  collisionsMax: 0.3,
  countedSlots: 64,
  restMs: 3000,
  patienceMs: 3000,
  maxOutcomes: 4096,
};

/**
 * Merges the given options into the defaults. Throws a UsageError that names an unknown or impossible option.
 */
export function fastPaxosOptions(given: JsonObject): FastPaxosOptions {
  const settings = {
    ...SHARED_SETTINGS,
    fastRounds: flag,
    uncoordinated: flag,
    recoveryMs: positive,
    resendMs: positive,
    fastAfterMs: positive,
    collisionsMax: positive,
    countedSlots: count,
    restMs: positive,
    patienceMs: positive,
    maxOutcomes: count,
  };
  return optionsOf<FastPaxosOptions>('fast-paxos', DEFAULTS, settings, given);
}
