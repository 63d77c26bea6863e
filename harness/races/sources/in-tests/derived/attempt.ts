/**
 * Prepares the race of one *derived pair*: a recorded request (the *writer*), and a second request that no test has
 * sent with it (pairs.ts). search.ts creates one `PairAttempt` for each try, and runs the race if the attempt succeeds.
 *
 * An attempt brings the data into the race's *starting state*, and then tries the candidates for the second request.
 * It does so in *trials*, each of which sends requests from that state and undoes their writes. A candidate is accepted
 * only if it succeeds alone, changes data, and interacts with the writer. So a wrong guess costs a few requests, but
 * never causes a finding.
 */
import assert from 'node:assert/strict';
import type { RaceRequest } from '../../../../external/app/requests.ts';
import type { Position } from '../../../../external/change-log.ts';
import type { AppSession, Trial } from '../../../execution/app-session.ts';
import { ALONE, hasSucceeded, listStatements } from '../../../observation/observation.ts';
import { type TableRef, hasTable, isSameState } from '../../../observation/state.ts';
import {
  type SentStatement,
  hasSameReply,
  isRead,
  listUsedTables,
  matchStatements,
  writes,
} from '../../../observation/statement.ts';
import type { StartingState } from '../../../planning/starting-state.ts';
import type { StateTask } from '../../../search/state-search.ts';
import { findGraphqlOperation } from '../../record/contents.ts';
import type { SentRequest } from '../../record/exchange.ts';
import { type RecordedRequest, classifyResponse } from '../../record/requests.ts';
import { toRaceRequest } from '../../record/states.ts';
import { type RequestMemory, takeDistinct, toRequestKey } from './memory.ts';
import { CANDIDATES_MAX, type DerivedPair, type WayToLimit, toRequestNames } from './pairs.ts';
import { withNewIdempotencyKey, withNewNames } from './respell.ts';
import { Variants } from './variants.ts';

/** How many rows are removed to get below a limit. A test's data may be a little above the limit. */
const REMOVED_ROWS_MAX = 3;
/** In how many counted tables rows are removed, one table at a time. A statement that counts may join two tables. */
const REMOVAL_TABLES_MAX = 2;
/** How often the writer is repeated in search of a limit. A route without any limit costs this many requests. */
const REPETITIONS_MAX = 25;
/** A repetition's work is over when no statement has come for `quietMs`. The wait for that is cut off at `limitMs`. */
const SETTLE = { quietMs: 3, limitMs: 200 };

/** Names the test from which a starting state comes, for reports and for finding the state again in another run. */
type StateSource = NonNullable<StartingState['source']>;

/** A candidate for the second request, with the trial in which it has succeeded alone. */
interface WorkingCandidate {
  readonly request: SentRequest;
  readonly trial: Trial;
}

export class PairAttempt {
  /** Whether the application still works. It may not, because the test has closed it, or has removed its mocks. */
  hasAppResponded = false;
  readonly #pair: DerivedPair;
  readonly #session: AppSession;
  readonly #memory: RequestMemory;
  #source: StateSource;
  /** The starting state, as a position in the log of database changes. It moves during the search for a limit. */
  #start: Position;

  constructor(pair: DerivedPair, source: StateSource, session: AppSession, memory: RequestMemory) {
    this.#pair = pair;
    this.#source = source;
    this.#session = session;
    this.#memory = memory;
    this.#start = pair.writer.recorded.start;
  }

  /**
   * Returns the race to run, with the session in its starting state, or undefined if no candidate is accepted.
   *
   * With `acceptsIndependent`, a candidate that does not interact with the writer is accepted as a last resort. A
   * replay needs that, because the two requests may be independent once the bug is fixed.
   */
  async run({ acceptsIndependent }: { acceptsIndependent: boolean }): Promise<StateTask | undefined> {
    const { wayToLimit, listCandidates } = this.#pair;
    await this.#enterState();
    let candidates: SentRequest[];
    let writerTrial: Trial | undefined;
    if (wayToLimit === undefined) {
      // Without any candidate, the writer's trial can be saved.
      candidates = await listCandidates(this.#createVariants());
      if (candidates.length === 0) return undefined;
      writerTrial = await this.#tryWriter();
      if (writerTrial === undefined) return undefined;
    } else {
      // The candidates are made from the data, so they can be listed only once the limit is reached.
      writerTrial = await this.#goToLastPlace(wayToLimit);
      if (writerTrial === undefined) return undefined;
      candidates = await listCandidates(this.#createVariants());
    }
    const second = await this.#pickCandidate(candidates, writerTrial, { acceptsIndependent });
    if (second === undefined) return undefined;
    const state = await this.#enterState(second.request);
    return { state, pairs: state.pairs, singles: [], firstRuns: [writerTrial, second.trial] };
  }

  async #pickCandidate(
    candidates: readonly SentRequest[],
    writerTrial: Trial,
    { acceptsIndependent }: { acceptsIndependent: boolean },
  ): Promise<WorkingCandidate | undefined> {
    let lastResort: WorkingCandidate | undefined;
    for (const candidate of takeDistinct(candidates, CANDIDATES_MAX, toRequestKey)) {
      const request = withNewIdempotencyKey(candidate);
      await this.#enterState(request);
      const trial = await this.#tryAlone(this.#pair.secondName);
      if (trial === undefined) continue;
      const isNew = !this.#actsLikeCopy(writerTrial, trial);
      if (isNew && (await this.#doInteract(writerTrial, trial))) return { request, trial };
      if (acceptsIndependent) lastResort ??= { request, trial };
    }
    return lastResort;
  }

  #createVariants(): Variants {
    return new Variants(this.#pair.writer, this.#memory, this.#session.log.sql);
  }

  /** Puts the session into the starting state. Until there is a second request, the writer stands in for it. */
  async #enterState(secondRequest?: SentRequest): Promise<StartingState> {
    const { writer, host, secondName } = this.#pair;
    const { name: writerName, request: writerRequest } = writer.recorded;
    const { resend } = host.recorded;
    assert(resend !== undefined, 'a request of the tests can be sent again');
    const toSender = (request: SentRequest): RaceRequest =>
      toRaceRequest({ request, resend: () => resend(request) });
    const state = {
      start: this.#start,
      requests: {
        [writerName]: toSender(writerRequest),
        [secondName]: toSender(secondRequest ?? writerRequest),
      },
      pairs: [toRequestNames(this.#pair)],
      recorded: writerName,
      source: this.#source,
    };
    await this.#session.enter(state);
    return state;
  }

  /** Sends one request alone. Returns its trial if it has succeeded and changed data. */
  async #tryAlone(name: string): Promise<Trial | undefined> {
    const trial = await this.#session.run([name], ALONE);
    if (trial.outcomes[0].type !== 'failed') this.hasAppResponded = true;
    return hasSucceeded(trial) && this.#session.profile.noise.hasEffect(trial) ? trial : undefined;
  }

  #tryWriter(): Promise<Trial | undefined> {
    return this.#tryAlone(this.#pair.writer.recorded.name);
  }

  /**
   * Whether a variant of the writer leaves the same data as the writer. It then adds nothing to the race of two equal
   * copies, which ../search.ts runs anyway. That race does not begin at a limit, so there even a copy is new.
   */
  #actsLikeCopy(writerTrial: Trial, candidateTrial: Trial): boolean {
    const { writer, secondRoute, wayToLimit } = this.#pair;
    if (secondRoute !== writer.recorded.name || wayToLimit !== undefined) return false;
    const [writerState, candidateState] = this.#session.profile.noise.mask([writerTrial, candidateTrial]);
    return isSameState(writerState, candidateState);
  }

  /** Whether either request affects the other request. If not, they concern different rows, and cannot race. */
  async #doInteract(writerTrial: Trial, candidateTrial: Trial): Promise<boolean> {
    if (await this.#doesAffect(writerTrial, candidateTrial)) return true;
    return this.#doesAffect(candidateTrial, writerTrial);
  }

  /**
   * Sends the requests of two trials in turn, and checks whether the later one gets other replies than it got alone.
   */
  async #doesAffect(earlierAlone: Trial, laterAlone: Trial): Promise<boolean> {
    const names = [earlierAlone.requests[0], laterAlone.requests[0]];
    const serialTrial = await this.#session.run(names, { order: [0, 1] });
    const laterStatements = listStatements(serialTrial, 1);
    const changedTables = this.#session.profile.noise.findState(earlierAlone);
    return haveDifferentReplies(laterAlone.sent, laterStatements, changedTables);
  }

  /** Moves the starting state to where a limit has one place left. Returns the writer's trial from there, if any. */
  #goToLastPlace(way: WayToLimit): Promise<Trial | undefined> {
    return way === 'remove' ? this.#removeRowsUntilAccepted() : this.#repeatWriterUntilRefused();
  }

  async #removeRowsUntilAccepted(): Promise<Trial | undefined> {
    const { countingAccesses, recorded } = this.#pair.writer;
    for (const access of countingAccesses.slice(0, REMOVAL_TABLES_MAX)) {
      await this.#moveStart(recorded.start, '');
      for (let removedCount = 1; removedCount <= REMOVED_ROWS_MAX; removedCount++) {
        const latestRow = (await this.#createVariants().listMatchingRows(access)).at(0);
        const isRemoved = (await latestRow?.remove()) === true;
        if (!isRemoved) break;
        const rows = removedCount === 1 ? 'row' : `${removedCount} rows`;
        await this.#moveStart(
          await this.#session.log.mark(),
          `without its last ${rows} of \`${access.table}\``,
        );
        const trial = await this.#tryWriter();
        if (trial !== undefined) return trial;
      }
    }
    return undefined;
  }

  async #repeatWriterUntilRefused(): Promise<Trial | undefined> {
    // The position at index n is the state after n successful repetitions.
    const positions = [this.#start];
    for (let repetition = 1; repetition <= REPETITIONS_MAX; repetition++) {
      const outcome = await this.#sendWithoutUndo(withNewNames(this.#pair.writer, repetition));
      if (outcome === 'ok') {
        this.hasAppResponded = true;
        positions.push(await this.#session.log.mark());
        continue;
      }
      // One place was left before the last success. If that is the test's own state, there is nothing new to race.
      const successes = positions.length - 1;
      const keptSuccesses = successes - 1;
      if (outcome !== 'refused' || keptSuccesses <= 0) return undefined;
      await this.#moveStart(positions[keptSuccesses], `after ${keptSuccesses} more of its requests`);
      return this.#tryWriter();
    }
    return undefined;
  }

  async #sendWithoutUndo(request: SentRequest): Promise<RecordedRequest['outcome']> {
    const response = await this.#pair.writer.recorded.resend?.(request).catch(() => undefined);
    await this.#session.traffic.settle(SETTLE.quietMs, SETTLE.limitMs);
    const isGraphql = findGraphqlOperation(request) !== undefined;
    return classifyResponse(response, isGraphql);
  }

  /** @param setup what was done to the test's data. A finding shows it after the test's title. */
  async #moveStart(start: Position, setup: string): Promise<void> {
    this.#start = start;
    this.#source = { ...this.#source, test: { ...this.#source.test, setup } };
    await this.#enterState();
  }
}

/**
 * Compares the replies that a request has got from the database when it ran alone, and when it ran after another
 * request. Only statements on the tables that this other request has changed count.
 */
function haveDifferentReplies(
  statementsAlone: readonly SentStatement[],
  statementsAfter: readonly SentStatement[],
  changedTables: readonly TableRef[],
): boolean {
  const counterparts = matchStatements(statementsAlone, statementsAfter);
  return statementsAlone.some((statement, index) => {
    const tables = listUsedTables(statement).filter((table) => hasTable(changedTables, table));
    if (tables.length === 0) return false;
    // Rows that the request has written itself have new ids and times in each trial, so only their number is compared.
    const followsOwnWrite = statementsAlone
      .slice(0, index)
      .some((earlier) => tables.some((table) => writes(earlier, table)));
    if (isRead(statement) && !followsOwnWrite) return !hasSameReply(statement, counterparts[index]);
    return statement.reply.rows !== counterparts[index]?.reply.rows;
  });
}
