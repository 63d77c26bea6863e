/**
 * Checks that the requests of one starting state really do their work. The races of a request that is always refused
 * would pass without testing anything, so such a request makes the verdict unknown.
 *
 * A cache or a redirect to a login page can look like a success, so the request must also change more than bookkeeping.
 */
import type { Trial } from '../execution/app-session.ts';
import { otherPosition } from '../judge/evidence.ts';
import { ALONE, hasSucceeded, isOk, listStatements } from '../observation/observation.ts';
import { hasWritten, matchStatements } from '../observation/statement.ts';
import type { StartingState } from '../planning/starting-state.ts';
import type { StateContext } from './submit.ts';
import type { Survey } from './survey.ts';

export interface SuccessCheckContext extends StateContext {
  readonly state: StartingState;
  readonly survey: Survey;
  /** Whether no shard and no `--only` has left out a pair of the state. */
  readonly hasAllPairs: boolean;
  /** Whether this search is one of several shards, each of which gets a part of the pairs. */
  readonly isShard: boolean;
}

export class SuccessCheck {
  readonly #context: SuccessCheckContext;
  readonly #succeededRequests = new Set<string>();

  constructor(context: SuccessCheckContext) {
    this.#context = context;
  }

  /** Records a run of one request by itself, and passes it to the judge. */
  recordAloneRun(run: Trial): void {
    const { session, findings, tally } = this.#context;
    const { bookkeeping } = session.profile;
    bookkeeping.learnRefusal(run);
    if (bookkeeping.hasEffect(run)) tally.writingRequests.add(run.requests[0]);
    // Even a request alone can violate an invariant, or crash its instance.
    findings.suspicions.add({ schedule: ALONE, precautions: {}, trial: run, orders: [], alone: [] });
    this.recordSerialRun(run);
  }

  recordSerialRun(run: Trial): void {
    const { session, tally, state } = this.#context;
    const changedRows = session.profile.noise.findState(run);
    for (const { table } of changedRows) tally.changedTables.add(table);
    for (const [position, name] of run.requests.entries()) {
      // A request that wrote from this state while it was recorded, and writes nothing here, was answered by a cache.
      const hasStoppedWriting = name === state.recorded && changedRows.length === 0;
      const looksSuccessful = isOk(run.outcomes[position]) && !hasStoppedWriting;
      if (looksSuccessful && !this.#hasOnlyRedirected(run, position)) this.#succeededRequests.add(name);
    }
    if (run.requests.length > 1 && changedRows.length > 0) this.#recordCausesOfRefusals(run);
  }

  /** A request that gets its partner refused counts as writing, even if its write looks like bookkeeping. */
  #recordCausesOfRefusals({ requests, outcomes }: Trial): void {
    for (const [position, name] of requests.entries())
      if (outcomes[position].type === 'refused' && this.#succeedsAlone(name))
        this.#context.tally.writingRequests.add(requests[otherPosition(position)]);
  }

  /**
   * Call this after the request's pairs have run. If the request has never succeeded, a cache may be refusing it, so it
   * gets one more try after a restart. If that helps, this replaces the request's run in the survey, and returns
   * `fixed by restart`. The request's pairs must then be raced again.
   */
  async checkRequest(name: string): Promise<'succeeded' | 'fixed by restart' | 'never succeeded'> {
    const { session, tally, survey } = this.#context;
    if (this.#succeededRequests.has(name) || (await this.#succeedsInOtherShard(name))) {
      this.#checkUsefulness(name);
      return 'succeeded';
    }
    const afterRestart = await session.run([name], ALONE, { restarts: true });
    this.recordAloneRun(afterRestart);
    if (this.#succeededRequests.has(name)) {
      session.profile.data.needsRestart.add(name);
      survey.alone.set(name, afterRestart);
      return 'fixed by restart';
    }
    const reason = explainMissingSuccess(afterRestart);
    tally.markUnknown(
      [name],
      `${name} never succeeded (${reason}). Give it a starting state in which it can`,
    );
    return 'never succeeded';
  }

  #succeedsAlone(name: string): boolean {
    const run = this.#context.survey.alone.get(name);
    return run !== undefined && hasSucceeded(run);
  }

  /** Whether the request at this index of the run was a form that has redirected without doing its work. */
  #hasOnlyRedirected(run: Trial, position: number): boolean {
    const { session, survey } = this.#context;
    const { bookkeeping } = session.profile;
    const alone = survey.alone.get(run.requests[position]);
    if (run.redirects[position]?.isAfterWrite !== true || alone === undefined) return false;
    if (run.requests.length === 1) return !bookkeeping.hasEffect(run);
    // The data of a pair mixes both requests. So check that the request does nothing alone, and writes no more here.
    if (bookkeeping.hasEffect(alone)) return false;
    const writes = listStatements(run, position).filter(hasWritten);
    const counterparts = matchStatements(writes, alone.sent.filter(hasWritten));
    return counterparts.every((counterpart) => counterpart !== undefined);
  }

  /** Whether the request succeeds after any other request. The pair that shows this may belong to another shard. */
  async #succeedsInOtherShard(name: string): Promise<boolean> {
    const { session, state, isShard } = this.#context;
    // A recorded request has succeeded from this very state, so it needs no predecessor.
    if (!isShard || state.recorded !== undefined) return false;
    for (const predecessor of Object.keys(state.requests)) {
      const { outcomes } = await session.run([predecessor, name], { order: [0, 1] });
      if (isOk(outcomes[1])) return true;
    }
    return false;
  }

  /** Tells the user if a request that has succeeded has still tested little or nothing. */
  #checkUsefulness(name: string): void {
    const { tally, state, hasAllPairs } = this.#context;
    if (!this.#succeedsAlone(name)) {
      tally.addNote(`${name} succeeds only after another request, so it was raced only with that request.`);
      return;
    }
    if (tally.writingRequests.has(name) || tally.hasInterleaved(name)) return;
    // A recorded request has changed data before, and a selection may lack the pair in which this request matters.
    if (state.recorded !== undefined || !hasAllPairs) return;
    // If no request writes, limits.ts gives that as the reason.
    if (tally.writingRequests.size === 0) return;
    tally.markUnknown(
      [name],
      `${name} succeeded, but changes no data, and reads none that another request changes, so it tested nothing. ` +
        'If it should write, look at its response. Otherwise, remove it',
    );
  }
}

/** Says why a run of one request does not count as a success. */
function explainMissingSuccess({ outcomes, redirects }: Trial): string {
  const { message } = outcomes[0];
  if (message !== undefined) return message;
  const route = redirects[0]?.route;
  return route === undefined ? 'it no longer writes' : `it redirected to ${route}, and changed no data`;
}
