/**
 * The complete Paxos node: the learner (Paxos Made Simple, section 2.3), requests from clients, and the
 * dispatch of incoming messages.
 *
 * A chosen value never changes, so a learner that knows it answers from memory. After a restart it learns the
 * value again by a new ballot. The node logs every value that it learns, because "only a single value is
 * chosen" must hold for every learner, whether or not a client asks. Of a large value it logs only a fingerprint.
 */
import { canonical, equal, type Json, type JsonObject } from '../../harness/base/json.ts';
import { always, rarely, sometimes } from '../../harness/node/assertions.ts';
import { Refusal, type NodeId, type NodeStatus } from '../../harness/node/program.ts';
import { Backlog } from '../lib/backlog.ts';
import { fingerprintOf } from '../lib/replicated-log/sessions.ts';
import { malformed } from '../lib/requests.ts';
import { isLarge, withinLimits } from '../lib/sizes.ts';
import { isMessage, type Message, type Proposal } from './messages.ts';
import { Proposer } from './proposer.ts';

export class PaxosNode extends Proposer {
  readonly #decisions = new Map<string, Json>();
  readonly #backlog = new Backlog();

  start(): void {
    const { size: instances, tornBytes } = this.storage;
    this.context.log.info('recovered', { instances, tornBytes });
    this.context.network.receive((from, message) => {
      if (isMessage(message)) this.dispatch(from, message);
      else this.context.log.warn('message-dropped', { from });
    });
    this.context.clients.serve(
      withinLimits({
        propose: (body) => this.#decide(parseInstance(body), parseValue(body)),
        read: (body) => this.#decide(parseInstance(body)),
      }),
    );
  }

  async #decide(instance: string, value?: Json): Promise<JsonObject> {
    const known = this.#decisions.get(instance);
    if (known !== undefined && !rarely('ask the acceptors again')) return { value: known };
    if (value !== undefined && this.storage.bytes >= this.options.maxStoreBytes)
      throw new Refusal('store-full: the chosen values have reached the option "maxStoreBytes"');
    const chosen = await this.#backlog.admit(value ?? null, () => this.request(instance, value));
    const mayFindNothing = value === undefined && known === undefined;
    always(chosen !== null || mayFindNothing, 'only a read of an open instance finds nothing');
    return { value: chosen };
  }

  protected override dispatch(from: NodeId, message: Message): void {
    switch (message.type) {
      case 'prepare':
        this.onPrepare(from, message);
        break;
      case 'promise':
        this.onPromise(from, message);
        break;
      case 'accept':
        this.onAccept(from, message);
        break;
      case 'accepted':
        this.onAccepted(from, message);
        break;
      case 'reject':
        this.onReject(from, message);
        break;
      case 'chosen':
        this.learn(message.instance, message);
        break;
    }
  }

  protected override learn(instance: string, { ballot, value }: Proposal): void {
    const known = this.#decisions.get(instance);
    const { accepted } = this.storage.durableAt(instance);
    always(known === undefined || equal(known, value), 'an instance has one chosen value', { instance });
    const isKept = accepted === null || accepted.ballot < ballot || equal(accepted.value, value);
    always(isKept, 'later ballots propose the chosen value', { instance });
    sometimes(known !== undefined, 'a value is chosen in several ballots');
    // A second, different value is a safety violation, so it must be in the log.
    if (known === undefined || !equal(known, value)) {
      this.context.log.info('chosen', {
        instance: JSON.parse(instance) as Json,
        ballot: this.ballots.text(ballot),
        ...(isLarge(value) ? { fingerprint: fingerprintOf(value) } : { value }),
      });
    }
    this.#decisions.set(instance, value);
    this.answer(instance, value);
  }

  /** There is no leader: all nodes have the same role. */
  status(): NodeStatus {
    return { role: 'peer', instances: this.storage.size, decided: this.#decisions.size };
  }
}

function parseInstance({ key }: Partial<JsonObject>): string {
  if (key === undefined) throw malformed('key', 'must identify the Paxos instance');
  return canonical(key);
}

function parseValue({ value }: Partial<JsonObject>): Json {
  if (value === undefined || value === null)
    throw malformed('value', 'is required and must not be null, because null means that no value is chosen');
  return value;
}
