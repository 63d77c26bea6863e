/** Sends the one or two requests of a trial, and keeps track of which have begun, responded and succeeded. */
import assert from 'node:assert/strict';
import type { RaceRequest } from '../../external/app/requests.ts';
import { isHold, isOk } from '../observation/observation.ts';
import { type ObservedStatement, now } from '../observation/statement.ts';
import { attributeStatements } from './attribution.ts';
import type { Gate } from './gate.ts';
import type { JobWatch } from './job-watch.ts';
import type { Response } from './response.ts';
import type { RunningApp } from './running-app.ts';
import { send } from './send.ts';
import type { TrialPlan } from './trial-plan.ts';

/** A request has timed out if it failed after this share of its timeout, whose timer may start a moment earlier. */
const TIMEOUT_SHARE = 0.9;

/** The times are in milliseconds since 1970. */
interface BegunRequest {
  readonly instance: string;
  readonly begunMs: number;
  readonly response: Promise<Response>;
  /** Absent while the request is running. */
  end?: { readonly atMs: number; readonly hasSucceeded: boolean };
}

export interface EndedRequest {
  readonly instance: string;
  readonly response: Response;
  readonly tookMs: number;
  /** In milliseconds since 1970. */
  readonly endedMs: number;
  readonly hasTimedOut: boolean;
}

export class TrialRequests {
  readonly names: readonly string[];
  readonly #app: RunningApp;
  readonly #plan: TrialPlan;
  readonly #functions: readonly RaceRequest[];
  readonly #jobWatch: JobWatch;
  readonly #gate: Gate;
  readonly #begunByPosition = new Map<number, BegunRequest>();

  /** @param functions the user's functions that send the requests, by position */
  constructor(
    app: RunningApp,
    plan: TrialPlan,
    functions: readonly RaceRequest[],
    jobWatch: JobWatch,
    gate: Gate,
  ) {
    this.names = jobWatch.options.requests;
    this.#app = app;
    this.#plan = plan;
    this.#functions = functions;
    this.#jobWatch = jobWatch;
    this.#gate = gate;
  }

  get positions(): number[] {
    return [...this.names.keys()];
  }

  /** Sends the request without waiting for its response. New statements are marked with its position from now on. */
  begin(position: number): void {
    const { system, traffic, timeoutMs } = this.#app;
    // The requests go to different instances if there are several, so that no mutex in one process keeps them apart.
    const instance = system.entries[(position + (this.#plan.instance ?? 0)) % system.entries.length];
    // A paused request needs time for itself, for the other request, and for the jobs that run during the pause.
    const requestTimeoutMs = isHold(this.#plan) ? 2 * timeoutMs + this.#jobWatch.pollAllowanceMs : timeoutMs;
    const access = system.access(instance, requestTimeoutMs);
    traffic.turn = position;
    this.#gate.noteProgress();
    const request: BegunRequest = {
      instance,
      begunMs: now(),
      response: send(this.names[position], this.#functions[position], access).then((response) => {
        request.end = { atMs: now(), hasSucceeded: isOk(response.outcome) };
        return response;
      }),
    };
    this.#begunByPosition.set(position, request);
  }

  listUnsent(): number[] {
    return this.#plan.order.filter((position) => !this.#begunByPosition.has(position));
  }

  isRunning(position: number): boolean {
    return this.#begunByPosition.has(position) && this.findEndedMs(position) === undefined;
  }

  /** Returns when the request ended, in milliseconds since 1970, or undefined if it has not ended. */
  findEndedMs(position: number): number | undefined {
    return this.#begunByPosition.get(position)?.end?.atMs;
  }

  getInstance(position: number): string {
    return this.#get(position).instance;
  }

  /** Returns the names of the requests at these positions that have succeeded. Only they are expected to have jobs. */
  listSucceeded(positions: readonly number[]): string[] {
    return positions
      .filter((position) => this.#begunByPosition.get(position)?.end?.hasSucceeded)
      .map((position) => this.names[position]);
  }

  /** Waits for the requests that have begun, and returns how they have ended, in the order of their positions. */
  awaitEnds(): Promise<EndedRequest[]> {
    const begunRequests = this.positions.flatMap((position) => this.#begunByPosition.get(position) ?? []);
    return Promise.all(begunRequests.map((request) => this.#awaitEnd(request)));
  }

  /** Returns the trial's statements so far, each with the request that it belongs to. All requests must have begun. */
  listStatements(): ObservedStatement[] {
    const { traffic, system, profile } = this.#app;
    const { order, breakpoint, defersJobs } = this.#plan;
    return attributeStatements(traffic.statements, {
      requests: this.names.map((name, position) => ({
        instance: this.getInstance(position),
        endedMs: this.findEndedMs(position),
        typicalStatements: profile.jobs.listTypical(name),
      })),
      order: order.toSorted((a, b) => this.#get(a).begunMs - this.#get(b).begunMs),
      entries: system.entries,
      isSerial: breakpoint === undefined && !defersJobs,
    });
  }

  async #awaitEnd(request: BegunRequest): Promise<EndedRequest> {
    const response = await request.response;
    const { instance, begunMs, end } = request;
    assert(end !== undefined, 'the end is noted when the response comes');
    const tookMs = end.atMs - begunMs;
    const hasTimedOut = response.isLost && tookMs >= TIMEOUT_SHARE * this.#app.timeoutMs;
    return { instance, response, tookMs, endedMs: end.atMs, hasTimedOut };
  }

  #get(position: number): BegunRequest {
    const request = this.#begunByPosition.get(position);
    assert(request !== undefined, 'the request has begun');
    return request;
  }
}
