/**
 * The framing of Redis's protocol. A statement is a command.
 *
 * Not every value from the server is a reply, and not every command gets exactly one. That depends on the state of the
 * connection and never on the content alone, because a list can hold what looks like a published message.
 */
import { hidePasswords } from '../../base/passwords.ts';
import {
  type Effect,
  type Framed,
  type FramedReply,
  type Framing,
  type GetEffects,
  type Outcome,
  toFailure,
  withoutReply,
} from '../framing.ts';
import { SCRIPTS, type Command, findEffect, frameCommand, mentionsSecret, readReply } from './commands.ts';
import { type Value, Values } from './resp.ts';

const SUBSCRIPTION = /^[PS]?(?:UN)?SUBSCRIBE$/;
const MONITOR_LINE = /^\d+\.\d+ \[/;
const NO_EFFECT: Effect = { isCommit: false };

/** The argument of CLIENT REPLY. `SKIP` suppresses only the reply to the next command. */
type ReplyMode = 'ON' | 'OFF' | 'SKIP';

export class RedisFraming implements Framing {
  readonly #client = new Values('client');
  readonly #server = new Values('server');
  readonly #getEffects: GetEffects;
  /** The commands that await their replies. */
  readonly #commands: Command[] = [];
  /** A transaction begins with WATCH, because a reconnect forgets the watched keys. */
  #state: 'outside' | 'watching' | 'queueing' = 'outside';
  #queued: Command[] = [];
  #subscriptions = { channels: 0, patterns: 0, shards: 0 };
  /** The number of confirmations so far for the oldest waiting command, if that is a (UN)SUBSCRIBE. */
  #confirmed = 0;
  #database: string | undefined;
  #isResp2 = true;
  #isMonitor = false;
  #replyMode: ReplyMode = 'ON';

  constructor(getEffects: GetEffects = () => undefined) {
    this.#getEffects = getEffects;
  }

  get isInTransaction(): boolean {
    return this.#state !== 'outside';
  }

  /** While a RESP2 client has subscriptions, the server refuses most commands, and sends messages as plain arrays. */
  get #isInSubscriberMode(): boolean {
    return this.#isResp2 && Object.values(this.#subscriptions).some((count) => count > 0);
  }

  sent(bytes: Buffer): Framed[] {
    // The server skips an empty command.
    const values = this.#client.read(bytes).filter(({ size }) => size > 0);
    return values.map(({ size, digest, strings: [name = '', ...words] }) => {
      const command = { name: name.toUpperCase(), words, count: size - 1 };
      this.#commands.push(command);
      if (command.name === 'SELECT') this.#database = words[0] === '0' ? undefined : `db${words[0]}`;
      // A driver sends a script in full once on each connection, and then by its digest.
      const script = command.name === 'EVALSHA' ? words.at(0) : digest;
      return { ...frameCommand(command), database: this.#database, source: script && `EVALSHA ${script}` };
    });
  }

  received(bytes: Buffer, wantsChecksums = false): FramedReply[] {
    return this.#server.read(bytes, wantsChecksums).flatMap((value) => {
      const replies = this.#takeUnanswered();
      const command = this.#commands.at(0);
      if (this.#isMonitor && value.type === '+' && MONITOR_LINE.test(value.strings[0])) return replies;
      const endsCommand = !this.#isPush(value, command) || this.#receivePush(value, command);
      if (!endsCommand || command === undefined) return replies;
      this.#commands.shift();
      const effect = isErrorReply(value) ? this.#fail(command, value) : this.#apply(command, value);
      return [...replies, { ...describeReply(command, value), checksum: value.checksum, ...effect }];
    });
  }

  /** Removes the leading commands that get no reply, because of CLIENT REPLY OFF or SKIP. */
  #takeUnanswered(): FramedReply[] {
    const replies: FramedReply[] = [];
    for (const command of this.#commands) {
      const mode = this.#replyMode;
      const canChangeMode = !this.#isInSubscriberMode && this.#state !== 'queueing';
      const requestedMode = canChangeMode ? readReplyMode(command) : undefined;
      const turnsRepliesOn = requestedMode === 'ON' || (command.name === 'RESET' && mode === 'OFF');
      const keepsRepliesOn = mode === 'ON' && requestedMode === undefined;
      if (turnsRepliesOn || keepsRepliesOn) break;
      if (changesReplyFormat(command) && requestedMode === undefined)
        throw new RangeError('its effect is unknown');
      this.#apply(command, undefined);
      this.#replyMode = mode === 'OFF' ? 'OFF' : (requestedMode ?? 'ON');
      replies.push({ ...withoutReply('missing'), ...NO_EFFECT });
    }
    this.#commands.splice(0, replies.length);
    return replies;
  }

  /** A push is a published message or a subscription's confirmation. Only RESP3 has a type for it. */
  #isPush({ type, strings }: Value, command: Command | undefined): boolean {
    if (type !== '*') return type === '>';
    const kind = strings.at(0)?.toUpperCase() ?? '';
    const confirmsCommand = kind === command?.name && SUBSCRIPTION.test(kind);
    return confirmsCommand || (this.#isInSubscriberMode && kind !== 'PONG');
  }

  /** Updates the subscriptions. Returns whether the push is the last confirmation that the command waits for. */
  #receivePush({ strings }: Value, command: Command | undefined): boolean {
    const kind = strings.at(0)?.toUpperCase() ?? '';
    if (!SUBSCRIPTION.test(kind)) return false;
    const remaining = this.#setSubscriptions(kind, Number(strings[2]));
    if (kind !== command?.name) return false;
    // Each channel gets a confirmation. UNSUBSCRIBE without channels gets one for each existing subscription.
    if (command.count > 0) this.#confirmed++;
    const isLast = command.count === 0 ? remaining === 0 : this.#confirmed === command.count;
    if (isLast) this.#confirmed = 0;
    return isLast;
  }

  /** Returns the new number of subscriptions of this kind. The server's `total` adds up channels and patterns. */
  #setSubscriptions(kind: string, total: number): number {
    const counts = this.#subscriptions;
    if (/^S(?:UN)?SUB/.test(kind)) return (counts.shards = total);
    if (kind.startsWith('P')) return (counts.patterns = total - counts.channels);
    return (counts.channels = total - counts.patterns);
  }

  #fail(command: Command, { strings: [message] }: Value): Effect {
    if (message.startsWith('EXECABORT')) this.#state = 'outside';
    // A script keeps what it has written before its error.
    const hasRun = SCRIPTS.test(command.name) && !message.startsWith('NOSCRIPT');
    return { isCommit: false, doubt: hasRun ? `${command.name} that failed` : undefined };
  }

  /** Updates the connection's state for a successful command. `reply` is undefined if CLIENT REPLY suppresses it. */
  #apply(command: Command, reply: Value | undefined): Effect {
    const { name } = command;
    const effects = this.#getEffects();
    const isNil = reply !== undefined && reply.size < 0;
    if (name === 'RESET') this.#reset();
    else if (name === 'DISCARD') this.#state = 'outside';
    else if (name === 'EXEC') {
      this.#state = 'outside';
      if (this.#queued.some(changesReplyFormat)) throw new RangeError('its replies cannot be told apart');
      if (effects !== undefined)
        return combineEffects(isNil ? [] : this.#queued.map((queued) => findEffect(queued, false, effects)));
    } else if (this.#state === 'queueing') this.#queued.push(command);
    else if (name === 'MULTI') {
      this.#state = 'queueing';
      this.#queued = [];
    } else if (name === 'WATCH' || name === 'UNWATCH')
      this.#state = name === 'WATCH' ? 'watching' : 'outside';
    // HELLO replies with an array in RESP2, and with a map in RESP3.
    else if (name === 'HELLO') this.#isResp2 = reply?.type === '*';
    else if (name === 'MONITOR') this.#isMonitor = true;
    else if (readReplyMode(command) === 'ON') this.#replyMode = 'ON';
    return this.#state === 'queueing' ? NO_EFFECT : findEffect(command, isNil, effects);
  }

  #reset(): void {
    this.#state = 'outside';
    this.#subscriptions = { channels: 0, patterns: 0, shards: 0 };
    this.#isResp2 = true;
    this.#isMonitor = false;
    this.#replyMode = 'ON';
  }
}

const isErrorReply = ({ type }: Value): boolean => type === '-' || type === '!';

/** Shows only statuses, errors and small numbers, because any stored text could be a secret. */
function describeReply(command: Command, value: Value): Outcome {
  const { type, strings } = value;
  const isPlain =
    type === '+' || isErrorReply(value) || strings.every((text) => /^(?:-?\d{1,5}|nil|OK)$/.test(text));
  const mayBeSecret = mentionsSecret(command) && type !== ':' && !/^(?:OK|QUEUED|nil)$/.test(strings[0]);
  const isShown = isPlain && !mayBeSecret;
  const outcome = isShown ? hidePasswords(strings.join(' ')) : '…';
  if (isErrorReply(value)) return toFailure(outcome);
  // The shown values come from `outcome`, in which passwords are hidden.
  const values = isShown ? outcome.split(' ').filter(Boolean) : strings;
  return { outcome, reply: readReply(command, values, isShown) };
}

function readReplyMode({ name, words }: Command): ReplyMode | undefined {
  const requestedMode = name === 'CLIENT' ? words.join(' ').toUpperCase() : '';
  return (['ON', 'OFF', 'SKIP'] as const).find((mode) => requestedMode === `REPLY ${mode}`);
}

/** If such a command is queued or gets no reply, the framing throws, and the proxy forwards the rest as plain bytes. */
function changesReplyFormat(command: Command): boolean {
  return SUBSCRIPTION.test(command.name) || command.name === 'HELLO' || readReplyMode(command) !== undefined;
}

function combineEffects(effects: readonly Effect[]): Effect {
  if (effects.some(({ isCommit }) => isCommit)) return { isCommit: true };
  const doubts = new Set(effects.flatMap(({ doubt }) => doubt ?? []));
  return { isCommit: false, doubt: [...doubts].join(', ') || undefined };
}
