/**
 * The requests that clients can send to a replicated store, as handlers of the client port. They are the same
 * for every log.
 *
 * The history depends on the difference between two kinds of errors. A `Refusal` means that the command has no effect,
 * now or later. An `Error` means that the outcome is unknown: the command is in the log and may still take effect.
 */
import type { Json, JsonObject } from '../../../harness/base/json.ts';
import { Refusal, type RequestHandler } from '../../../harness/node/program.ts';
import {
  isReadOnly,
  isStoreCommand,
  isTransaction,
  kindOf,
  TAKES,
  type StoreCommand,
  type StoreQuery,
  type UpdateName,
} from './operations.ts';
import type { Command, Outcome, Query } from './state-machine.ts';

export interface LogService {
  propose(command: Command): Promise<Outcome>;
  /** Answers from a state that holds every command completed before the call. */
  read(query: Query): Promise<Outcome>;
}

export interface Waiting {
  readonly resolve: (outcome: Outcome) => void;
  readonly reject: (error: Error) => void;
}

export function storeHandlers(service: LogService): Readonly<Record<string, RequestHandler>> {
  const update =
    (f: UpdateName): RequestHandler =>
    (body) =>
      service.propose(commandOf(f, body));
  return {
    read: ({ key }) => service.read({ f: 'read', key: required(key), value: null }),
    contains: (body) => service.read(containsOf(body)),
    write: update('write'),
    delete: ({ value: _, ...rest }) => service.propose(commandOf('delete', rest)),
    cas: update('cas'),
    append: update('append'),
    add: update('add'),
    remove: update('remove'),
    txn: ({ value = null, ...rest }) => {
      if (isTransaction(value) && isReadOnly('txn', value))
        return service.read({ f: 'txn', key: null, value });
      return service.propose(commandOf('txn', { ...rest, key: null, value }));
    },
    'open-session': () => service.propose({ f: 'open-session' }),
  };
}

function required(key: Json | undefined): Json {
  if (key === undefined) throw new Refusal('bad-request: the body must have a "key"');
  return key;
}

function containsOf({ key, value = null }: JsonObject): StoreQuery {
  if (kindOf(required(key)) !== 'set')
    throw new Refusal('bad-request: the operation "contains" needs a key of the form ["set", name]');
  return { f: 'contains', key: required(key), value };
}

/** The command in a client's request. Without a session, each copy that arrives is applied. */
function commandOf(f: UpdateName, { key, value, session, sequence }: Partial<JsonObject>): StoreCommand {
  const once =
    session === undefined && sequence === undefined
      ? null
      : { session: session ?? null, sequence: sequence ?? null };
  const command: Json = { f, key: required(key), value: value ?? null, once };
  if (isStoreCommand(command)) return command;
  throw new Refusal(
    `bad-request: ${f} takes ${TAKES[f]}; and optionally {session, sequence}, both whole numbers from 1`,
  );
}
