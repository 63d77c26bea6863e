/**
 * A Raft node that replicates the queue. The leader dispatches: a worker gets its job only after the new attempt is
 * committed, so a deposed leader hands out nothing. The leader also moves the queue's time on while no client does.
 */
import type { Json } from '../../harness/base/json.ts';
import type { NodeStatus, RequestHandler } from '../../harness/node/program.ts';
import { RaftNode } from '../raft/raft.ts';
import { natural } from '../lib/options.ts';
import type { Outcome } from '../lib/replicated-log/state-machine.ts';
import { QueueClock } from './clock.ts';
import type { QueueCommand } from './commands.ts';
import type { QueueQuery, Summary } from './machine.ts';
import { COMMANDS, parsed, QUERIES } from './requests.ts';

export abstract class QueueServer extends RaftNode {
  protected abstract readonly functionNames: readonly string[];
  private readonly clock = new QueueClock(this.context.clock);

  protected override clientHandlers(): Readonly<Record<string, RequestHandler>> {
    const handlers: Record<string, RequestHandler> = {};
    for (const [name, parse] of Object.entries(COMMANDS))
      handlers[name] = (body) =>
        this.execute(
          parsed(body, (field) => ({
            ...parse(field, this.functionNames),
            since: field('since', natural, null),
          })),
        );
    for (const [name, parse] of Object.entries(QUERIES))
      handlers[name] = (body) => this.read(parsed(body, parse));
    return handlers;
  }

  private async execute(command: QueueCommand): Promise<Outcome> {
    this.requireLeadership();
    const outcome = await this.propose({ ...command, time: this.clock.now(this.summary().moment.time) });
    this.context.failPoint(`after-${command.f}`);
    return outcome;
  }

  protected override leaderTicked(): void {
    super.leaderTicked();
    const { moment, nextAlarm } = this.summary();
    const time = this.clock.now(moment.time);
    const isIdle = this.applied.index === this.log.lastIndex;
    if (isIdle && nextAlarm !== null && nextAlarm <= time) this.append({ command: { f: 'tick', time } });
  }

  override status(): NodeStatus & { readonly [field: string]: Json } {
    return { ...super.status(), counts: this.summary().counts, digest: this.peek({ f: 'digest' }) };
  }

  hasFunctionFor(token: string): boolean {
    return this.peek({ f: 'has-function', token }) === true;
  }

  summary(): Summary {
    return this.peek({ f: 'summary' }) as Summary;
  }

  /** Reads the state of this replica, which may be behind. */
  private peek(query: QueueQuery): Json {
    const outcome = this.machine.read(query);
    if (!outcome.ok) throw new Error(outcome.error);
    return outcome.value;
  }
}
