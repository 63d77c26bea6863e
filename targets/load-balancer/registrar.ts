/**
 * Changes the list of backends. A backend that leaves is drained first: the balancers stop sending it new requests, and
 * it is removed when all of them report that it has none in progress. So it cannot leave while a balancer is down.
 */
import type { JsonObject } from '../../harness/base/json.ts';
import { always, rarely, sometimes } from '../../harness/node/assertions.ts';
import { Refusal, type NodeContext, type NodeId } from '../../harness/node/program.ts';
import { pause } from '../lib/calls.ts';
import { BALANCERS, type MemberList, type Members } from './members.ts';

const ROUND_MS = 50;
/** On a rare path, the reports are this old when the registrar acts on them. */
const LATE_MS = 300;

/** A balancer's answer to a list of members: the epoch that it uses, and its unfinished requests. */
export type Report = { readonly epoch: number; readonly unfinished: JsonObject };

/** Gives a balancer the newest list. Undefined if it does not answer. */
export type Inform = (balancer: NodeId, members: Members) => Promise<Report | undefined>;

export class Registrar {
  readonly #context: NodeContext;
  readonly #list: MemberList;
  readonly #inform: Inform;

  constructor(context: NodeContext, list: MemberList, inform: Inform) {
    this.#context = context;
    this.#list = list;
    this.#inform = inform;
  }

  /** Handles `{ add: node }` and `{ remove: node }`. A change that is already made or under way has no effect. */
  async change({ add = null, remove = null }: JsonObject): Promise<Members> {
    const { backends, leaving } = this.#list.newest;
    const node = add ?? remove;
    if (typeof node !== 'string' || (add !== null && remove !== null)) {
      throw new Refusal('bad-request: one of "add" and "remove" must name a node');
    }
    if (BALANCERS.includes(node)) throw new Refusal(`${node} is a balancer, and always a member`);
    if (!this.#context.peers.includes(node)) throw new Refusal(`unknown node: ${node}`);
    const others = backends.filter((each) => each !== node);
    if (add !== null && others.length === backends.length) {
      const stillLeaving = leaving.filter((each) => each !== node);
      await this.#decide([...backends, node], stillLeaving);
    }
    if (remove !== null && others.length < backends.length) {
      if (others.length === 0) throw new Refusal(`${node} is the last backend`);
      await this.#decide(others, this.mustDrain() ? [...leaving, node] : leaving);
    }
    // Read before the wait: a list that is decided during the wait is not durable when the wait ends.
    const answer = this.#list.newest;
    const isOnDisk = this.#list.mark();
    await this.#list.keep(answer);
    always(isOnDisk(), 'the registrar answers only with a durable list');
    return answer;
  }

  /** Sends the list to the balancers in rounds, and removes the backends that are drained. */
  async run(): Promise<never> {
    for (;;) {
      const members = this.#list.newest;
      const isOnDisk = this.#list.mark();
      await this.#list.keep(members);
      always(isOnDisk(), 'the registrar spreads only a durable list');
      const reports = await Promise.all(BALANCERS.map((balancer) => this.#inform(balancer, members)));
      if (rarely('act late on reports')) await pause(this.#context.timers, LATE_MS);
      const draining = members.leaving.filter((node) => !isDrained(node, members.epoch, reports));
      const isNewest = members.epoch === this.#list.newest.epoch;
      sometimes(!isNewest, 'the list changes while the balancers report');
      const isBlocked = draining.length > 0 && reports.includes(undefined);
      sometimes(isBlocked, 'a silent balancer keeps a backend from leaving');
      if (isNewest && draining.length < members.leaving.length)
        await this.#decide(members.backends, draining);
      await pause(this.#context.timers, ROUND_MS);
    }
  }

  protected mustDrain(): boolean {
    return true;
  }

  async #decide(backends: readonly NodeId[], leaving: readonly NodeId[]): Promise<void> {
    const listed = new Set([...backends, ...leaving]);
    const hasNoDuplicate = listed.size === backends.length + leaving.length;
    always(backends.length > 0 && hasNoDuplicate, 'a list has a backend, and names no node twice');
    const keepsActiveBackends = this.#list.newest.backends.every((node) => listed.has(node));
    always(keepsActiveBackends, 'a backend drains before it leaves');
    await this.#list.keep({ epoch: this.#list.newest.epoch + 1, backends, leaving });
    this.#context.failPoint('members-decided');
  }
}

/** Whether all balancers have stopped sending the node requests, and none waits for an answer from it. */
function isDrained(node: NodeId, epoch: number, reports: readonly (Report | undefined)[]): boolean {
  return reports.every((report) => report?.epoch === epoch && report.unfinished[node] === 0);
}
