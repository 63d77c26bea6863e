/**
 * The rules by which the judge accepts a difference in the data, or only warns about it. Any other difference is a
 * failure. There is one list of rules for each situation, and the first rule in a list that applies decides.
 */
import type { Fault, Observation } from '../observation/observation.ts';
import { type Mismatch, type State, isExpiringKey, hasTable, isExtraRow } from '../observation/state.ts';
import type { AppProfile } from '../profile/profile.ts';
import {
  hasRecordedError,
  isDifferentNewRow,
  isEmptyCache,
  isJobAttempt,
  isWrittenBeforeReads,
} from './conditions.ts';

interface Difference {
  readonly mismatch: Mismatch;
  readonly trial: Observation;
  readonly profile: AppProfile;
}

/** For each list of rules: the situation in which the judge consults the list, and the facts that its rules get. */
export interface RuleInputs {
  /** Any difference from an undisturbed run. The judge consults this list before the other lists. */
  cache: { readonly mismatch: Mismatch; readonly serialStates: readonly State[] };
  /** Two overlapping requests have left other data than one of their allowed results (allowed-results.ts). */
  pair: Difference & {
    readonly fitsOtherResult: boolean;
    readonly isWrittenByLoser: boolean;
    /** Whether the loser has only added rows or counted up, before it read the contested data or after it lost. */
    readonly looksLikeLogOfLoser: boolean;
    /** Whether the requests never read the table, and write it before they read the data that they change. */
    readonly isWrittenBeforeAnyRead: boolean;
  };
  /** One request has met a fault or has overlapped with its own background jobs, and has left other data than alone. */
  single: Difference & { readonly expected: State; readonly fault?: Fault };
  /** A request has failed or was refused because its own job has overtaken it. */
  overtaken: Difference & {
    readonly isWrittenOnlyByRequest: boolean;
  };
  /** A request has reported success after a fault, but one of its writes is missing. */
  lostWrite: Difference & {
    /** A run of the request without the fault. */
    readonly alone: Observation;
    /** The data that `alone` has left. */
    readonly expected: State;
    /** All differences of the trial, including `mismatch`. */
    readonly mismatches: readonly Mismatch[];
    /** Whether the lost write only raises a number by one. */
    readonly isCounter: boolean;
    /** Whether the lost write has the amount that another write of the request has moved, as a ledger does. */
    readonly recordsAmount: boolean;
  };
  /** A retry, or a job that was delivered again, has made a write twice. */
  repeatedWrite: Difference & {
    /** Whether the fault was injected into a job, and not into the request itself. */
    readonly isInJob: boolean;
  };
  /** A request or a job has stopped halfway, so only some of its writes exist. */
  unfinished: { readonly mismatch: Mismatch; readonly hasLostReply: boolean };
  /** A request has succeeded after a lost reply and has lost no write, but its data differs in another way. */
  recovered: { readonly mismatch: Mismatch; readonly expected: State };
  /** Both requests have succeeded, but the data matches a serial order in which one request is refused. */
  doubleSuccess: {
    /** Whether the requests have returned the same response, and make the same changes when they run alone. */
    readonly areAlike: boolean;
    /** Whether the requests change a number, such as a balance. Two successes must then change it twice. */
    readonly takesAmount: boolean;
    /** Whether the requests store a generated value in an existing row, where only one of two values can survive. */
    readonly setsToken: boolean;
    /** Whether the requests are copies, and one copy has changed nothing and has skipped the write of the token. */
    readonly hasSecondCopyStopped: boolean;
  };
}

/** One rule. `Input` is its entry in `RuleInputs`. Without `Input`, the type fits a rule of any list. */
export interface Exemption<Input = never> {
  /** Appears in reports and in docs/reference/races.md. */
  readonly name: string;
  readonly verdict: 'pass' | 'warning';
  /** Why the difference is harmless, or probably harmless. Reports quote it. */
  readonly reason: string;
  /** The case that exemptions.test.ts checks. */
  readonly example: string;
  applies(input: Input): boolean;
}

const isBookkeeping = ({ mismatch, trial, profile }: Difference): boolean =>
  profile.bookkeeping.covers(mismatch, trial.requests);

export const EXEMPTIONS: { readonly [List in keyof RuleInputs]: readonly Exemption<RuleInputs[List]>[] } = {
  cache: [
    {
      name: 'empty cache',
      verdict: 'pass',
      reason:
        'A cache may always be empty. A key is a cache if it expires, or if a serial order does without it.',
      example: 'One request fills `price:7`, and the other request deletes it.',
      applies: ({ mismatch, serialStates }) => isEmptyCache(mismatch, serialStates),
    },
  ],
  pair: [
    {
      name: 'bookkeeping of the loser',
      verdict: 'pass',
      reason: 'A request that is turned away still writes its bookkeeping.',
      example: 'A rate limiter counts the edit that a version check refuses.',
      applies: (input) => input.isWrittenByLoser && isBookkeeping(input),
    },
    {
      name: 'bookkeeping in another order',
      verdict: 'pass',
      reason:
        'Bookkeeping may come in another order than the rest. A count that fits no order is still a race.',
      example: 'An access log names Ann last, although Bob has booked last.',
      applies: (input) => input.fitsOtherResult && isBookkeeping(input),
    },
    {
      name: 'log of other outcomes',
      verdict: 'pass',
      reason: 'A log tells how each request has ended, so its new rows differ when the outcomes do.',
      example: 'The log has the status 409 where a serial order has 404.',
      applies: (input) => isDifferentNewRow(input.mismatch) && isBookkeeping(input),
    },
    {
      name: 'entry of the loser',
      verdict: 'warning',
      reason:
        'It looks like bookkeeping, but no serial run has shown that the request writes it when it is refused.',
      example: 'An edit adds a row to `access_log`, and then loses its version check.',
      applies: ({ looksLikeLogOfLoser }) => looksLikeLogOfLoser,
    },
    {
      name: 'write before any read',
      verdict: 'warning',
      reason: 'What requests write before they read their data, and never read again, records no decision.',
      example: 'Each request first sets `visit.last_user`, and the two then book in the other order.',
      applies: ({ isWrittenByLoser, fitsOtherResult, isWrittenBeforeAnyRead }) =>
        !isWrittenByLoser && fitsOtherResult && isWrittenBeforeAnyRead,
    },
  ],
  single: [
    {
      name: 'written at the start',
      verdict: 'pass',
      reason:
        'A process that starts again after a kill may write to tables that the request does not change.',
      example: 'Each start adds a row to `instance`.',
      applies: ({ fault, mismatch, expected }) => fault === 'kill' && !hasTable(expected, mismatch),
    },
    {
      name: 'bookkeeping of a disturbed request',
      verdict: 'pass',
      reason: 'Bookkeeping records each attempt, so a fault or a retry changes it.',
      example: 'The access log has the status 500 in place of 200.',
      applies: isBookkeeping,
    },
  ],
  overtaken: [
    {
      name: 'log of a failed request',
      verdict: 'pass',
      reason:
        'A request that fails may log other lines. A log is a table that is never read, and that no job writes.',
      example: 'A request adds a row to `error_log`, because its job has come first.',
      applies: ({ mismatch, profile, isWrittenOnlyByRequest }) =>
        mismatch.row.kind === 'row' && isWrittenOnlyByRequest && !profile.isRead(mismatch),
    },
  ],
  lostWrite: [
    {
      name: 'recorded error',
      verdict: 'warning',
      reason: 'The request has noted in another service that a call or a write to a key was lost.',
      example: 'A mail that cannot be sent is stored for a retry.',
      applies: ({ trial, alone, mismatches }) => hasRecordedError(trial, alone, mismatches),
    },
    {
      name: 'client was told',
      verdict: 'warning',
      reason: 'A call may be best effort, if the response says that it has failed.',
      example: 'The invitation is stored, and the response has `mailed: false`.',
      applies: ({ mismatch, trial, alone, profile }) =>
        mismatch.row.kind === 'call' && profile.haveDifferentResponses(trial, alone),
    },
    {
      name: 'lost expiring key',
      verdict: 'warning',
      reason: 'An application must get along without a key that expires.',
      example: 'The refresh of a cached profile is lost, and the old value stays.',
      applies: ({ mismatch }) => isExpiringKey(mismatch.row),
    },
    {
      name: 'lost write before any read',
      verdict: 'warning',
      reason: 'What a request writes before it reads its data, and never reads again, records no decision.',
      example: 'A request goes on although it could not log its visit.',
      applies: ({ mismatch, alone, expected }) => isWrittenBeforeReads(mismatch, alone, expected),
    },
    {
      name: 'best-effort row',
      verdict: 'warning',
      reason: 'A request that insists on its other writes may do without a row that nothing reads.',
      example: 'A note is stored, although its row in `page_view` is lost.',
      applies: ({ mismatch, profile, isCounter, recordsAmount }) => {
        if (mismatch.row.kind !== 'row' || recordsAmount) return false;
        const isUnused = !profile.mayBeQueried(mismatch) && (isCounter || !profile.isRead(mismatch));
        return isUnused && profile.bookkeeping.isOptional(mismatch);
      },
    },
  ],
  repeatedWrite: [
    {
      name: 'attempts of a job',
      verdict: 'pass',
      reason: 'A queue counts the attempts of its jobs, and a job may hand it the next job twice.',
      example: '`job.attempts` is 2 after a redelivery.',
      applies: ({ mismatch, isInJob, profile }) =>
        isInJob && profile.queues.isQueueTable(mismatch) && isJobAttempt(mismatch),
    },
    {
      name: 'further expiring key',
      verdict: 'pass',
      reason: 'A key that an attempt leaves behind does no harm if it expires.',
      example: 'A retry takes a second lock with a random name.',
      applies: ({ mismatch }) => isExpiringKey(mismatch.row) && isExtraRow(mismatch),
    },
    {
      name: 'expiring counter',
      verdict: 'warning',
      reason: 'A rate limiter may count a request twice, and a quota must not. Nothing tells the two apart.',
      example: 'The driver resends a script that adds 5 to a key that expires after a month.',
      applies: ({ mismatch }) => isExpiringKey(mismatch.row),
    },
    {
      name: 'bookkeeping of a repeated job',
      verdict: 'pass',
      reason: 'A job that is delivered again records each attempt.',
      example: 'Each delivery adds a row to `job_log`.',
      applies: (input) => input.isInJob && isBookkeeping(input),
    },
    {
      name: 'repeated bookkeeping',
      verdict: 'warning',
      reason:
        'A second line in a log does no harm. But a table that records refused payments also looks like a log.',
      example: 'A retry adds a second row to `access_log`.',
      applies: isBookkeeping,
    },
    {
      name: 'second entry in a queue',
      verdict: 'warning',
      reason: 'The entry does no harm if its job, whose effect cannot be seen, is safe to repeat.',
      example: 'The driver resends the command that adds a job to a list in Redis.',
      applies: ({ mismatch, profile }) =>
        mismatch.row.kind === 'key' && profile.queues.isQueueTable(mismatch),
    },
  ],
  unfinished: [
    {
      name: 'unfinished expiring key',
      verdict: 'pass',
      reason: 'A key that expires is not a lasting part of the work.',
      example: 'A request fails after it has filled a cache.',
      applies: ({ mismatch }) => isExpiringKey(mismatch.row),
    },
    {
      name: 'stop after a lost reply',
      verdict: 'pass',
      reason: 'A request cannot know whether a write without a reply has arrived, so it may well stop there.',
      example: 'The reply to a COMMIT is lost, and the request fails without sending its mail.',
      applies: ({ hasLostReply }) => hasLostReply,
    },
  ],
  recovered: [
    {
      name: 'recovery after a lost reply',
      verdict: 'pass',
      reason:
        'A request that recovers may note its error or its retry, but not add a call or repeat one of its rows.',
      example: 'A retry finds its own row, and sets the status `retried`.',
      applies: ({ mismatch, expected }) => {
        const { kind } = mismatch.row;
        const repeatsRow = kind === 'row' && isExtraRow(mismatch) && hasTable(expected, mismatch);
        return kind !== 'call' && !repeatsRow;
      },
    },
  ],
  doubleSuccess: [
    {
      name: 'same effect twice',
      verdict: 'pass',
      reason:
        'Two requests that do and respond the same are as good as one, unless each takes an amount or sets a token.',
      example: 'Two logouts both succeed.',
      applies: ({ areAlike, takesAmount, setsToken }) => areAlike && !takesAmount && !setsToken,
    },
    {
      name: 'token of the only writer',
      verdict: 'pass',
      reason:
        'A token is not issued twice if the second request stops after a conditional write that changes nothing.',
      example:
        'Of two cancellations, only the request whose UPDATE finds the row gives the next guest a ticket.',
      applies: ({ areAlike, takesAmount, hasSecondCopyStopped }) =>
        areAlike && !takesAmount && hasSecondCopyStopped,
    },
  ],
};

/** Returns the first rule of the list that applies, or undefined if the difference is not exempt. */
export function findExemption<List extends keyof RuleInputs>(
  list: List,
  input: RuleInputs[List],
): Exemption | undefined {
  return EXEMPTIONS[list].find((rule) => rule.applies(input));
}

/** Maps the name of a table to a rule that has let a difference in that table pass. The report lists these entries. */
export class Excuses extends Map<string, Exemption> {
  /** Returns whether a rule of the list lets the difference pass. If so, records the rule, unless the table has one. */
  tryExcuse<List extends keyof RuleInputs>(table: string, list: List, input: RuleInputs[List]): boolean {
    const rule = findExemption(list, input);
    if (rule?.verdict !== 'pass') return false;
    if (!this.has(table)) this.set(table, rule);
    return true;
  }

  addAll(excuses: Excuses): void {
    for (const [table, rule] of excuses) this.set(table, rule);
  }
}
