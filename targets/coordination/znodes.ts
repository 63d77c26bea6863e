/** Client operations on the tree: on the node of the operation's key, and on the nodes below it. */
import type { ClientContext, Completion } from '../../harness/client/client.ts';
import { isJsonObject, type Json, type JsonObject } from '../../harness/base/json.ts';
import type { Asked } from '../lib/guarded-resource/lock-service.ts';
import { directoryOf, WATCH_MS } from './line.ts';
import type { Change, ChildStat, Stat } from './requests.ts';
import { EXPIRED, type Session } from './session.ts';

/** The version and zxid that a client reports for a missing node. Both are lower than those of any real node. */
const ABSENT = { version: -1, zxid: 0 };

export function fieldsOf(value: Json): Partial<JsonObject> {
  return isJsonObject(value) ? value : {};
}

/** The path of the child that the value names, or of the key's own node if it names none. */
export function pathIn(key: Json, value: Json): string {
  const { name } = fieldsOf(value);
  return typeof name === 'string' ? `${directoryOf(key)}/${name}` : directoryOf(key);
}

export function completionOf(
  asked: Asked<Json>,
  toResult: (value: Json) => Json = (value) => value,
): Completion {
  if (asked.kind === 'done') return { type: 'ok', value: toResult(asked.value) };
  return { type: asked.kind === 'refused' ? 'fail' : 'info', error: asked.error };
}

/** Like `completionOf`, but an unknown outcome counts as a failure, because the operation has no effect. */
export function completionOfRead(asked: Asked<Json>, toResult?: (value: Json) => Json): Completion {
  return completionOf(asked.kind === 'unknown' ? { ...asked, kind: 'refused' } : asked, toResult);
}

/** The tree's reasons to refuse a change that depend only on its nodes. */
const REFUSALS = ['node-exists', 'no-node', 'bad-version', 'not-empty'];

/** Turns the completion of a change into one whose result is `done`, or the tree's reason to refuse the change. */
export function decisionOf(completion: Completion): Completion {
  if (completion.type === 'ok') return { type: 'ok', value: 'done' };
  const reason = REFUSALS.find((refusal) => completion.type === 'fail' && completion.error === refusal);
  return reason === undefined ? completion : { type: 'ok', value: reason };
}

export class Znodes {
  readonly #context: ClientContext;
  readonly #session: Session;

  constructor(context: ClientContext, session: Session) {
    this.#context = context;
    this.#session = session;
  }

  async create(key: Json, value: Json, deadline: number): Promise<Completion> {
    const { data = null, sequential = false } = fieldsOf(value);
    const body = { path: pathIn(key, value), data, ephemeral: false, sequential };
    return completionOf(await this.#command('create', body, deadline), (created) => {
      const { path, zxid } = created as { path: string; zxid: number };
      return { name: path.slice(directoryOf(key).length + 1), zxid };
    });
  }

  /** Without a name, this sets the key's own node, and creates it if it is missing. */
  async set(key: Json, value: Json, deadline: number): Promise<Completion> {
    const { name, data = null, version = null } = fieldsOf(value);
    const body = { path: pathIn(key, value), data, version, create: name === undefined };
    return completionOf(await this.#command('set', body, deadline));
  }

  async delete(key: Json, value: Json, deadline: number): Promise<Completion> {
    const { version = null } = fieldsOf(value);
    return completionOf(await this.#command('delete', { path: pathIn(key, value), version }, deadline));
  }

  async get(key: Json, value: Json, deadline: number): Promise<Completion> {
    const asked = await this.#ask('get', { path: pathIn(key, value) }, deadline);
    return completionOfRead(asked, (found) => {
      const stat = found as Stat | null;
      return stat === null ? null : { data: stat.data, version: stat.version, zxid: stat.mzxid };
    });
  }

  async children(key: Json, value: Json, deadline: number): Promise<Completion> {
    const asked = await this.#ask('children', { path: pathIn(key, value) }, deadline);
    return completionOfRead(asked, (found) => (found as ChildStat[]).map(({ name }) => name));
  }

  /** Reads the key's own node, and waits for the first change after that read. */
  async watch(key: Json, deadline: number): Promise<Completion> {
    const path = directoryOf(key);
    const read = await this.#ask('get', { path }, deadline);
    if (read.kind !== 'done') return completionOfRead(read);
    const stat = read.value as Stat | null;
    const seen = stat === null ? ABSENT : { version: stat.version, zxid: stat.mzxid };
    const since = stat === null ? null : stat.mzxid;
    while (this.#context.now() + WATCH_MS < deadline) {
      const asked = await this.#ask('watch', { path, since, waitMs: WATCH_MS }, deadline);
      if (asked.kind !== 'done') return completionOfRead(asked);
      const change = asked.value as Change | null;
      if (change !== null) {
        const { version, zxid } = change;
        return { type: 'ok', value: { seen, event: { version, zxid } } };
      }
    }
    return { type: 'fail', error: 'no-event' };
  }

  async #command(f: string, body: JsonObject, deadline: number): Promise<Asked<Json>> {
    const opened = await this.#session.open(deadline);
    return opened.kind === 'done' ? this.#session.command(f, body, deadline) : opened;
  }

  /** Sends a query. If the session has expired, asks again in a new one. */
  async #ask(f: string, body: JsonObject, deadline: number): Promise<Asked<Json>> {
    for (;;) {
      const opened = await this.#session.open(deadline);
      if (opened.kind !== 'done') return opened;
      const asked = await this.#session.ask(f, body, deadline);
      if (asked.kind === 'done' || asked.error !== EXPIRED) return asked;
    }
  }
}
