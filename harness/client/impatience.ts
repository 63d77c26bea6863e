/**
 * Applies the habits that disturb the requests of clients, so that the clients' own retries repeat requests that have
 * had an effect. It also lets some clients wait longer, for the retries of their drivers.
 *
 * The harness never repeats a request: each arrives once at most. It only reports a request as `lost`, which already
 * means that the request may have had an effect or may have one later. So a correct client is prepared for all of this.
 */
import { canonical } from '../base/json.ts';
import type { Random } from '../base/random.ts';
import { Bell, NANOS_PER_MS, type Time } from '../base/time.ts';
import type { Reply } from '../cluster/cluster.ts';
import type { Habits } from '../history/habits.ts';
import type { NodeId } from '../node/program.ts';
import type { Invocation } from './client.ts';

export const GAVE_UP = 'the client gave up waiting';
const GIVEN_UP: Reply = { kind: 'lost', error: GAVE_UP };
/** A client gives up within this time, so that its next attempt can overtake the first. */
const GIVE_UP_MS_MAX = 10;
const SLOW_SHARE = 0.25;
/** One thread in this many has the habit `patienceMs`. */
const PATIENT_EVERY = 4;

type Send = (timeoutMs: number) => Promise<Reply>;

/** Performs a request to this node, by calling `send` once at most. */
export type Disturbance = (node: NodeId, timeoutMs: number, send: Send) => Promise<Reply>;

const UNDISTURBED: Disturbance = (_node, timeoutMs, send) => send(timeoutMs);

export class Impatience {
  readonly #habits: Habits;
  readonly #time: Time;
  readonly #random: Random;
  readonly #ended = new Bell();
  readonly #beginCounts = new Map<string, number>();

  constructor(habits: Habits, time: Time, random: Random) {
    this.#habits = habits;
    this.#time = time;
    this.#random = random;
  }

  /** The random numbers depend on the operation and not its position, so they survive the removal of others. */
  of({ f, key = null, value }: Invocation): Disturbance {
    const { impatience, crowd } = this.#habits;
    // Most habits leave requests alone, and naming every operation costs time.
    if (impatience === undefined && (crowd?.slowMs ?? 0) === 0) return UNDISTURBED;
    const name = canonical([f, key, value]);
    const count = this.#beginCounts.get(name) ?? 0;
    this.#beginCounts.set(name, count + 1);
    const random = this.#random.fork(`${name}/${count}`);
    return (node, timeoutMs, send) => this.#disturb(random, node, timeoutMs, send);
  }

  /** This thread's timeout, or 0 if it uses the usual one. No timeout reaches beyond the end of the habits. */
  patienceMs(thread: number): number {
    const { patienceMs, untilMs } = this.#habits;
    if (patienceMs === undefined || thread % PATIENT_EVERY !== 1 || this.#ended.aborted) return 0;
    return Math.min(patienceMs, Math.floor(untilMs - this.#time.now() / NANOS_PER_MS));
  }

  /** Ends all disturbances. Late requests never arrive now, so that none can follow the final reads. */
  end(): void {
    this.#ended.ring();
  }

  #disturb(random: Random, node: NodeId, timeoutMs: number, send: Send): Promise<Reply> {
    const { impatience, crowd, untilMs } = this.#habits;
    if (this.#ended.aborted || this.#time.now() >= untilMs * NANOS_PER_MS) return send(timeoutMs);
    if (impatience !== undefined && random.chance(impatience.share))
      return this.#giveUp(random, impatience.lateMs, timeoutMs, send);
    if (crowd?.node !== node || crowd.slowMs === 0) return send(timeoutMs);
    return this.#sendSlowly(random, Math.min(crowd.slowMs, SLOW_SHARE * timeoutMs), timeoutMs, send);
  }

  /** Drops the response, or gives up while the request is under way, or gives up and delivers the request late. */
  async #giveUp(random: Random, lateMs: number, timeoutMs: number, send: Send): Promise<Reply> {
    const way = random.pick(['answered', 'under way', 'late']);
    if (way === 'answered') {
      const reply = await send(timeoutMs);
      return reply.kind === 'answer' ? GIVEN_UP : reply;
    }
    // Squared, because short delays differ more in their effect than long ones.
    const delayMs = way === 'late' ? lateMs * random.next() ** 2 : 0;
    void this.#time
      .sleep(delayMs, this.#ended)
      .then(() => (this.#ended.aborted ? undefined : send(timeoutMs)));
    await this.#time.sleep(Math.min(timeoutMs, random.between(0, GIVE_UP_MS_MAX)));
    return GIVEN_UP;
  }

  async #sendSlowly(random: Random, mostMs: number, timeoutMs: number, send: Send): Promise<Reply> {
    const requestMs = random.between(0, mostMs);
    const responseMs = random.between(0, mostMs);
    await this.#time.sleep(requestMs);
    const reply = await send(Math.ceil(timeoutMs - requestMs - responseMs));
    await this.#time.sleep(responseMs);
    return reply;
  }
}
