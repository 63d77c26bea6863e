/**
 * Turns a derived pair into a starting state with two requests, by trying its candidates. A candidate counts only if it
 * succeeds alone and changes data, so a wrong guess costs a request, and never causes a finding.
 */
import assert from 'node:assert/strict';
import type { RaceRequest } from '../../../../external/app/requests.ts';
import type { Position } from '../../../../databases/change-log.ts';
import type { AppSession, Trial } from '../../../execution/app-session.ts';
import { ALONE, type Observation, hasSucceeded, listStatements } from '../../../observation/observation.ts';
import { type InTable, hasTable, isSameState } from '../../../observation/state.ts';
import {
  type SentStatement,
  hasSameReply,
  isRead,
  listUsedTables,
  matchStatements,
  writes,
} from '../../../observation/statement.ts';
import type { Pair, StartingState } from '../../../planning/starting-state.ts';
import type { StateTask } from '../../../search/state-search.ts';
import { findOperation } from '../../record/contents.ts';
import type { SentRequest } from '../../record/exchange.ts';
import { classify } from '../../record/requests.ts';
import { toRaceRequest } from '../../record/states.ts';
import { type Memory, identifyRequest, keep } from './memory.ts';
import type { DerivedPair } from './pairs.ts';
import { Variants, rename, renewKey } from './variants.ts';

const CANDIDATES_MAX = 6;
/** A test may be a little above the limit, and a statement may count in two tables. */
const REMOVED_MAX = { rows: 3, tables: 2 };
const REPETITIONS_MAX = 25;
const SETTLE = { quietMs: 3, limitMs: 200 };

type Source = NonNullable<StartingState['source']>;

export const toNames = ({ writer, name }: DerivedPair): Pair =>
  [writer.recorded.name, name].sort() as [string, string];

export class Attempt {
  /** Whether the application has served the writer. A test may have closed it, or have removed its mocks. */
  hasBegun = false;
  readonly #pair: DerivedPair;
  readonly #session: AppSession;
  readonly #memory: Memory;
  #source: Source;
  #start: Position;

  constructor(pair: DerivedPair, source: Source, session: AppSession, memory: Memory) {
    this.#pair = pair;
    this.#source = source;
    this.#session = session;
    this.#memory = memory;
    this.#start = pair.writer.recorded.start;
  }

  /**
   * The session is in the state afterwards.
   *
   * @param isWanted whether the pair is raced even if its requests do not meet, as they need not after a fix
   */
  async run(isWanted: boolean): Promise<StateTask | undefined> {
    const { name, toLimit, list } = this.#pair;
    await this.#enter();
    // Without a limit, the candidates come first, because there may be none.
    const variants = this.#createVariants();
    const early = toLimit === undefined ? await list(variants) : undefined;
    if (early?.length === 0) return undefined;
    const first = await (toLimit === undefined ? this.#tryWriter() : this.#goToLimit(toLimit));
    if (first === undefined) return undefined;
    const candidates = early ?? (await list(this.#createVariants()));
    let found: [request: SentRequest, alone: Trial] | undefined;
    for (const candidate of keep(candidates, CANDIDATES_MAX, identifyRequest)) {
      const request = renewKey(candidate);
      await this.#enter(request);
      const second = await this.#tryAlone(name);
      if (second === undefined) continue;
      const meets = !this.#isEqualCopy(first, second) && (await this.#haveMet(first, second));
      if (meets || isWanted) found = meets ? [request, second] : (found ?? [request, second]);
      if (meets) break;
    }
    if (found === undefined) return undefined;
    const state = await this.#enter(found[0]);
    return { state, pairs: state.pairs, singles: [], firstRuns: [first, found[1]] };
  }

  #createVariants(): Variants {
    return new Variants(this.#pair.writer, this.#memory, this.#session.log.sql);
  }

  async #enter(second?: SentRequest): Promise<StartingState> {
    const { writer, host, name } = this.#pair;
    const { name: recorded, request: first } = writer.recorded;
    const { resend } = host.recorded;
    assert(resend !== undefined, 'a request of the tests can be sent again');
    const toSender = (request: SentRequest): RaceRequest =>
      toRaceRequest({ request, resend: () => resend(request) });
    const requests = { [recorded]: toSender(first), [name]: toSender(second ?? first) };
    const state = {
      start: this.#start,
      requests,
      pairs: [toNames(this.#pair)],
      recorded,
      source: this.#source,
    };
    await this.#session.enter(state);
    return state;
  }

  async #tryAlone(name: string): Promise<Trial | undefined> {
    const run = await this.#session.run([name], ALONE);
    if (run.outcomes[0].type !== 'failed') this.hasBegun = true;
    return hasSucceeded(run) && this.#session.profile.noise.hasEffect(run) ? run : undefined;
  }

  #tryWriter(): Promise<Trial | undefined> {
    return this.#tryAlone(this.#pair.writer.recorded.name);
  }

  /** A variant that leaves the same data as the writer adds nothing to the race of two equal copies. */
  #isEqualCopy(...runs: [Trial, Trial]): boolean {
    const { writer, model, toLimit } = this.#pair;
    if (model !== writer.recorded.name || toLimit !== undefined) return false;
    const [state, other] = this.#session.profile.noise.mask(runs);
    return isSameState(state, other);
  }

  /** Whether either request gets other replies after the other request. If not, they are about different rows. */
  async #haveMet(...alone: [Trial, Trial]): Promise<boolean> {
    for (const [earlier, later] of [alone, alone.toReversed()]) {
      const run = await this.#session.run([earlier.requests[0], later.requests[0]], { order: [0, 1] });
      if (hasOtherReplies(later, listStatements(run, 1), this.#session.profile.noise.findState(earlier)))
        return true;
    }
    return false;
  }

  /** Returns the writer's run from the state with one place left. */
  #goToLimit(way: NonNullable<DerivedPair['toLimit']>): Promise<Trial | undefined> {
    return way === 'remove' ? this.#removeRows() : this.#repeatWriter();
  }

  async #removeRows(): Promise<Trial | undefined> {
    const { counts, recorded } = this.#pair.writer;
    for (const count of counts.slice(0, REMOVED_MAX.tables)) {
      await this.#moveTo(recorded.start, '');
      for (let removed = 1; removed <= REMOVED_MAX.rows; removed++) {
        const row = (await this.#createVariants().listCounted(count)).at(0);
        if ((await row?.remove()) !== true) break;
        const rows = removed === 1 ? 'row' : `${removed} rows`;
        await this.#moveTo(await this.#session.log.mark(), `without its last ${rows} of \`${count.table}\``);
        const run = await this.#tryWriter();
        if (run !== undefined) return run;
      }
    }
    return undefined;
  }

  async #repeatWriter(): Promise<Trial | undefined> {
    const { log, traffic } = this.#session;
    const { writer } = this.#pair;
    const starts = [this.#start];
    for (let count = 1; count <= REPETITIONS_MAX; count++) {
      const request = rename(writer, count);
      const response = await writer.recorded.resend?.(request).catch(() => undefined);
      await traffic.settle(SETTLE.quietMs, SETTLE.limitMs);
      const outcome = classify(response, findOperation(request) !== undefined);
      this.hasBegun ||= outcome === 'ok';
      if (outcome === 'ok') starts.push(await log.mark());
      // With one success, the test's own state has one place left.
      else if (outcome !== 'refused' || starts.length <= 2) return undefined;
      else {
        await this.#moveTo(starts[starts.length - 2], `after ${starts.length - 2} more of its requests`);
        return this.#tryWriter();
      }
    }
    return undefined;
  }

  async #moveTo(start: Position, setup: string): Promise<void> {
    this.#start = start;
    this.#source = { ...this.#source, test: { ...this.#source.test, setup } };
    await this.#enter();
  }
}

/** @param changed the tables that the request before it has changed */
function hasOtherReplies(
  { sent }: Observation,
  later: readonly SentStatement[],
  changed: readonly InTable[],
): boolean {
  const counterparts = matchStatements(sent, later);
  return sent.some((statement, at) => {
    const tables = listUsedTables(statement).filter((table) => hasTable(changed, table));
    if (tables.length === 0) return false;
    // What a request has written itself has new ids and times in each run.
    const readsItself = sent.slice(0, at).some((earlier) => tables.some((table) => writes(earlier, table)));
    if (isRead(statement) && !readsItself) return !hasSameReply(statement, counterparts[at]);
    return statement.reply.rows !== counterparts[at]?.reply.rows;
  });
}
