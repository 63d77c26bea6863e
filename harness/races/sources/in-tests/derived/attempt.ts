/**
 * Prepares the race of one derived pair: it brings the data into the starting state, and tries the candidates for the
 * second request. A candidate is accepted only if it succeeds alone, changes data, and interacts with the writer. So a
 * wrong guess costs a few requests, but never causes a finding.
 */
import type { AppSession, Trial } from '../../../execution/app-session.ts';
import { listStatements } from '../../../observation/observation.ts';
import { type TableRef, hasTable, isSameState } from '../../../observation/state.ts';
import {
  type SentStatement,
  hasSameReply,
  isRead,
  listUsedTables,
  matchStatements,
  writes,
} from '../../../observation/statement.ts';
import type { StateTask } from '../../../search/state-search.ts';
import type { SentRequest } from '../../record/exchange.ts';
import { goToLastPlace } from './last-place.ts';
import { type RequestMemory, takeDistinct, toRequestKey } from './memory.ts';
import { PairSession, type StateSource } from './pair-session.ts';
import { CANDIDATES_MAX, type DerivedPair, type WayToLimit } from './pairs.ts';
import { withNewIdempotencyKey } from './respell.ts';
import { Variants } from './variants.ts';

/** A starting state in which the writer works, with the guesses for the second request. */
interface PreparedState {
  readonly writerTrial: Trial;
  readonly candidates: readonly SentRequest[];
}

interface WorkingCandidate {
  readonly request: SentRequest;
  readonly trial: Trial;
}

export class PairAttempt {
  readonly #pair: DerivedPair;
  readonly #session: AppSession;
  readonly #memory: RequestMemory;
  readonly #pairSession: PairSession;

  constructor(pair: DerivedPair, source: StateSource, session: AppSession, memory: RequestMemory) {
    this.#pair = pair;
    this.#session = session;
    this.#memory = memory;
    this.#pairSession = new PairSession(pair, source, session);
  }

  get hasAppResponded(): boolean {
    return this.#pairSession.hasAppResponded;
  }

  /**
   * Returns the race to run, with the session in its starting state, or undefined if no candidate is accepted.
   *
   * With `acceptsIndependent`, a candidate that does not interact with the writer is accepted as a last resort. A
   * replay needs that, because the two requests may be independent once the bug is fixed.
   */
  async run({ acceptsIndependent }: { acceptsIndependent: boolean }): Promise<StateTask | undefined> {
    const { wayToLimit } = this.#pair;
    await this.#pairSession.enterState();
    const prepared =
      wayToLimit === undefined ? await this.#prepareOnTestData() : await this.#prepareAtLimit(wayToLimit);
    if (prepared === undefined) return undefined;
    const second = await this.#pickCandidate(prepared, { acceptsIndependent });
    if (second === undefined) return undefined;
    const state = await this.#pairSession.enterState(second.request);
    return { state, pairs: state.pairs, singles: [], firstRuns: [prepared.writerTrial, second.trial] };
  }

  /** Lists the candidates first, because the writer's trial is not needed if there are none. */
  async #prepareOnTestData(): Promise<PreparedState | undefined> {
    const candidates = await this.#listCandidates();
    if (candidates.length === 0) return undefined;
    const writerTrial = await this.#pairSession.tryWriter();
    return writerTrial === undefined ? undefined : { writerTrial, candidates };
  }

  /** The candidates are made from the data, so they can be listed only once the limit is reached. */
  async #prepareAtLimit(way: WayToLimit): Promise<PreparedState | undefined> {
    const writerTrial = await goToLastPlace(this.#pairSession, way);
    if (writerTrial === undefined) return undefined;
    return { writerTrial, candidates: await this.#listCandidates() };
  }

  #listCandidates(): Promise<SentRequest[]> {
    const { writer, listCandidates } = this.#pair;
    return listCandidates(new Variants(writer, this.#memory, this.#session.log.sql));
  }

  async #pickCandidate(
    { writerTrial, candidates }: PreparedState,
    { acceptsIndependent }: { acceptsIndependent: boolean },
  ): Promise<WorkingCandidate | undefined> {
    let lastResort: WorkingCandidate | undefined;
    for (const candidate of takeDistinct(candidates, CANDIDATES_MAX, toRequestKey)) {
      const request = withNewIdempotencyKey(candidate);
      const trial = await this.#pairSession.trySecond(request);
      if (trial === undefined) continue;
      const isNew = !this.#actsLikeCopy(writerTrial, trial);
      if (isNew && (await this.#testInteraction(writerTrial, trial))) return { request, trial };
      if (acceptsIndependent) lastResort ??= { request, trial };
    }
    return lastResort;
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

  /** Two requests that do not affect each other concern different rows, and cannot race. */
  async #testInteraction(writerTrial: Trial, candidateTrial: Trial): Promise<boolean> {
    if (await this.#testInfluence(writerTrial, candidateTrial)) return true;
    return this.#testInfluence(candidateTrial, writerTrial);
  }

  /** Sends the requests of two trials in turn, and checks whether the later one gets other replies than alone. */
  async #testInfluence(earlierAlone: Trial, laterAlone: Trial): Promise<boolean> {
    const names = [earlierAlone.requests[0], laterAlone.requests[0]];
    const serialTrial = await this.#session.run(names, { order: [0, 1] });
    const laterStatements = listStatements(serialTrial, 1);
    const changedTables = this.#session.profile.noise.findState(earlierAlone);
    return haveDifferentReplies(laterAlone.sent, laterStatements, changedTables);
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
