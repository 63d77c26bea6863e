/**
 * Every difference that the judge accepts, or only warns about. A rule with the verdict `pass` is named in the report
 * whenever it has excused something. Within each list, the first rule that applies decides.
 */
import type { Fault, Observation } from '../observation/observation.ts';
import { type Mismatch, type State, expires, hasTable, isExtraRow } from '../observation/state.ts';
import type { AppProfile } from '../profile/profile.ts';
import {
  hasRecordedError,
  isEmptyCache,
  isJobAttempt,
  isOtherEntry,
  isWrittenBeforeReads,
} from './conditions.ts';

export interface Difference {
  readonly mismatch: Mismatch;
  readonly trial: Observation;
  readonly profile: AppProfile;
}

/** What the rules of each list are asked about. */
export interface Subjects {
  /** A difference from a serial run. */
  cache: { readonly mismatch: Mismatch; readonly serialStates: readonly State[] };
  /** A difference between two requests at once and one outcome that they may have. */
  pair: Difference & {
    /** Whether its table is as another outcome leaves it. */
    readonly fitsOtherOutcome: boolean;
    /** Whether a request has written the table that has no part in the outcome. */
    readonly isWrittenByLoser: boolean;
    /** Whether such a request has only added entries there, before or after the statements in which it lost. */
    readonly isEntryOfLoser: boolean;
    readonly precedesReads: boolean;
  };
  /** A difference between one request that was disturbed and that request alone. */
  single: Difference & { readonly expected: State; readonly fault?: Fault };
  /** The same, if the request has failed or was refused because its job has overtaken it. */
  overtaken: Difference & { readonly isOfRequestOnly: boolean };
  /** A write that a request has lost, although it has reported success. */
  lostWrite: Difference & {
    readonly alone: Observation;
    readonly expected: State;
    readonly mismatches: readonly Mismatch[];
  };
  /** A write that a retry, or a job that was delivered again, has made twice. */
  repeatedWrite: Difference & { readonly isInJob: boolean };
  /** A write of a request or a job that has stopped halfway. */
  unfinished: Pick<Difference, 'mismatch'> & { readonly hasLostReply: boolean };
  /** Other data that a request has left after a lost reply, although it has succeeded and lost no write. */
  recovered: Pick<Difference, 'mismatch'>;
  /** Two successes, with the data of an order in which one request is turned away. */
  doubleSuccess: {
    readonly areAlike: boolean;
    readonly takesAmount: boolean;
    readonly setsToken: boolean;
    /** Whether a request came twice, and its second copy has changed nothing and left out the write of the token. */
    readonly hasSecondStopped: boolean;
  };
}

export interface Exemption<Subject = never> {
  readonly name: string;
  readonly verdict: 'pass' | 'warning';
  readonly reason: string;
  readonly example: string;
  applies(subject: Subject): boolean;
}

const isBookkeeping = ({ mismatch, trial, profile }: Difference): boolean =>
  profile.bookkeeping.covers(mismatch, trial.requests);

export const EXEMPTIONS: { readonly [List in keyof Subjects]: readonly Exemption<Subjects[List]>[] } = {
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
      applies: (subject) => subject.isWrittenByLoser && isBookkeeping(subject),
    },
    {
      name: 'bookkeeping in another order',
      verdict: 'pass',
      reason:
        'Bookkeeping may come in another order than the rest. A count that fits no order is still a race.',
      example: 'An access log names Ann last, although Bob has booked last.',
      applies: (subject) => subject.fitsOtherOutcome && isBookkeeping(subject),
    },
    {
      name: 'log of other outcomes',
      verdict: 'pass',
      reason: 'A log tells how each request has ended, so its new rows differ when the outcomes do.',
      example: 'The log has the status 409 where a serial order has 404.',
      applies: (subject) => isOtherEntry(subject.mismatch) && isBookkeeping(subject),
    },
    {
      name: 'entry of the loser',
      verdict: 'warning',
      reason:
        'It looks like bookkeeping, but no serial run has shown that the request writes it when it is refused.',
      example: 'An edit adds a row to `access_log`, and then loses its version check.',
      applies: ({ isEntryOfLoser }) => isEntryOfLoser,
    },
    {
      name: 'write before any read',
      verdict: 'warning',
      reason: 'What requests write before they read their data, and never read again, records no decision.',
      example: 'Each request first sets `visit.last_user`, and the two then book in the other order.',
      applies: ({ isWrittenByLoser, fitsOtherOutcome, precedesReads }) =>
        !isWrittenByLoser && fitsOtherOutcome && precedesReads,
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
      applies: ({ mismatch, profile, isOfRequestOnly }) =>
        mismatch.row.kind === 'row' && isOfRequestOnly && !profile.isRead(mismatch),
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
        mismatch.row.kind === 'call' && profile.hasOtherResponse(trial, alone),
    },
    {
      name: 'lost expiring key',
      verdict: 'warning',
      reason: 'An application must get along without a key that expires.',
      example: 'The refresh of a cached profile is lost, and the old value stays.',
      applies: ({ mismatch }) => expires(mismatch.row),
    },
    {
      name: 'lost write before any read',
      verdict: 'warning',
      reason: 'What a request writes before it reads its data, and never reads again, records no decision.',
      example: 'A request goes on although it could not log its visit.',
      applies: ({ mismatch, alone, expected }) => isWrittenBeforeReads(mismatch, alone, expected),
    },
  ],
  repeatedWrite: [
    {
      name: 'attempts of a job',
      verdict: 'pass',
      reason: 'A queue counts the attempts of its jobs, and a job may hand it the next job twice.',
      example: '`job.attempts` is 2 after a redelivery.',
      applies: ({ mismatch, isInJob, profile }) =>
        isInJob && profile.queues.has(mismatch) && isJobAttempt(mismatch),
    },
    {
      name: 'further expiring key',
      verdict: 'pass',
      reason: 'A key that an attempt leaves behind does no harm if it expires.',
      example: 'A retry takes a second lock with a random name.',
      applies: ({ mismatch }) => expires(mismatch.row) && isExtraRow(mismatch),
    },
    {
      name: 'expiring counter',
      verdict: 'warning',
      reason: 'A rate limiter may count a request twice, and a quota must not. Nothing tells the two apart.',
      example: 'The driver resends a script that adds 5 to a key that expires after a month.',
      applies: ({ mismatch }) => expires(mismatch.row),
    },
    {
      name: 'bookkeeping of a repeated job',
      verdict: 'pass',
      reason: 'A job that is delivered again records each attempt.',
      example: 'Each delivery adds a row to `job_log`.',
      applies: (subject) => subject.isInJob && isBookkeeping(subject),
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
      applies: ({ mismatch, profile }) => mismatch.row.kind === 'key' && profile.queues.has(mismatch),
    },
  ],
  unfinished: [
    {
      name: 'unfinished expiring key',
      verdict: 'pass',
      reason: 'A key that expires is not a lasting part of the work.',
      example: 'A request fails after it has filled a cache.',
      applies: ({ mismatch }) => expires(mismatch.row),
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
        'A request that recovers may note its error or its retry. A further call has an effect elsewhere.',
      example: 'A retry finds its own row, and sets the status `retried`.',
      applies: ({ mismatch }) => mismatch.row.kind !== 'call',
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
      applies: ({ areAlike, takesAmount, hasSecondStopped }) => areAlike && !takesAmount && hasSecondStopped,
    },
  ],
};

export function findExemption<List extends keyof Subjects>(
  list: List,
  subject: Subjects[List],
): Exemption | undefined {
  return EXEMPTIONS[list].find((rule) => rule.applies(subject));
}

/** By table: the rule that has first excused a difference there. */
export class Excuses extends Map<string, Exemption> {
  /** Returns whether a rule lets the subject pass, and notes that for the table. */
  grant<List extends keyof Subjects>(table: string, list: List, subject: Subjects[List]): boolean {
    const rule = findExemption(list, subject);
    if (rule?.verdict !== 'pass') return false;
    if (!this.has(table)) this.set(table, rule);
    return true;
  }
}
