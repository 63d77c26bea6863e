/**
 * Sends the requests of one derived pair while attempt.ts prepares its race, and keeps the race's starting state. That
 * is the data just before the writer, unless last-place.ts moves it.
 */
import assert from 'node:assert/strict';
import type { RaceRequest } from '../../../../external/app/requests.ts';
import type { Position } from '../../../../external/change-log.ts';
import type { AppSession, Trial } from '../../../execution/app-session.ts';
import { ALONE, hasSucceeded } from '../../../observation/observation.ts';
import type { StartingState } from '../../../planning/starting-state.ts';
import { findGraphqlOperation } from '../../record/contents.ts';
import { toRaceRequest } from '../../record/copies.ts';
import type { SentRequest } from '../../record/exchange.ts';
import { type RecordedRequest, classifyResponse } from '../../record/requests.ts';
import { type DerivedPair, toRequestNames } from './pairs.ts';

/** A request's work is over when no statement has come for `quietMs`. The wait for that is cut off at `limitMs`. */
const SETTLE = { quietMs: 3, limitMs: 200 };

/** Names the test from which a starting state comes, for reports and for finding the state again in another run. */
export type StateSource = NonNullable<StartingState['source']>;

export class PairSession {
  readonly pair: DerivedPair;
  readonly session: AppSession;
  #source: StateSource;
  #start: Position;
  #hasAppResponded = false;

  constructor(pair: DerivedPair, source: StateSource, session: AppSession) {
    this.pair = pair;
    this.session = session;
    this.#source = source;
    this.#start = pair.writer.recorded.start;
  }

  /** Whether the application still works. It may not, because the test has closed it, or has removed its mocks. */
  get hasAppResponded(): boolean {
    return this.#hasAppResponded;
  }

  /** Puts the session into the starting state. Until there is a second request, the writer stands in for it. */
  async enterState(secondRequest?: SentRequest): Promise<StartingState> {
    const { writer, host, secondName } = this.pair;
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
      pairs: [toRequestNames(this.pair)],
      recorded: writerName,
      source: this.#source,
    };
    await this.session.enter(state);
    return state;
  }

  /**
   * Makes the data at this position the starting state, and enters it.
   *
   * @param setup what was done to the test's data, in words that a finding shows after the test's title
   */
  async moveStart(start: Position, setup = ''): Promise<void> {
    this.#start = start;
    this.#source = { ...this.#source, test: { ...this.#source.test, setup } };
    await this.enterState();
  }

  /** Sends the writer alone. Returns its trial if it has succeeded and changed data. */
  tryWriter(): Promise<Trial | undefined> {
    return this.#tryAlone(this.pair.writer.recorded.name);
  }

  /** Makes this request the pair's second request, and tries it like `tryWriter`. */
  async trySecond(request: SentRequest): Promise<Trial | undefined> {
    await this.enterState(request);
    return this.#tryAlone(this.pair.secondName);
  }

  /** Sends a request to the writer's server outside any trial, so that its writes stay. */
  async sendWithoutUndo(request: SentRequest): Promise<RecordedRequest['outcome']> {
    const { name, resend } = this.pair.writer.recorded;
    const response = await this.session.fileWriters.checkTrial([name], async () => {
      const received = await resend?.(request).catch(() => undefined);
      await this.session.traffic.settle(SETTLE.quietMs, SETTLE.limitMs);
      return received;
    });
    const isGraphql = findGraphqlOperation(request) !== undefined;
    const outcome = classifyResponse(response, isGraphql);
    if (outcome === 'ok') this.#hasAppResponded = true;
    return outcome;
  }

  async #tryAlone(name: string): Promise<Trial | undefined> {
    const trial = await this.session.run([name], ALONE);
    if (trial.outcomes[0].type !== 'failed') this.#hasAppResponded = true;
    return hasSucceeded(trial) && this.session.profile.noise.hasEffect(trial) ? trial : undefined;
  }
}
