/** The client of the coordination service. Each process has one session for all its operations. */
import type { ClientFactory, Completion } from '../../harness/client/client.ts';
import type { Json } from '../../harness/base/json.ts';
import { lockClient } from '../lib/guarded-resource/lock-client.ts';
import { Line } from './line.ts';
import { candidate } from './recipes.ts';
import { Registrations } from './registrations.ts';
import { Session } from './session.ts';
import { completionOfRead, decisionOf, Znodes } from './znodes.ts';

type Operation = (key: Json, value: Json, deadline: number) => Promise<Completion>;

export function coordinationClient(LineClass: typeof Line): ClientFactory {
  return (context) => {
    const session = new Session(context);
    const line = new LineClass(context, session);
    const znodes = new Znodes(context, session);
    const registrations = new Registrations(context, session);
    const locks = lockClient(() => line)(context);
    const operations = new Map<string, Operation>([
      ['leader', async (key, _value, deadline) => completionOfRead(await line.leader(key, deadline))],
      ['create', (key, value, deadline) => znodes.create(key, value, deadline)],
      ['set', (key, value, deadline) => znodes.set(key, value, deadline)],
      ['delete', (key, value, deadline) => znodes.delete(key, value, deadline)],
      ['get', (key, value, deadline) => znodes.get(key, value, deadline)],
      ['children', (key, value, deadline) => znodes.children(key, value, deadline)],
      ['try-create', (key, value, deadline) => znodes.create(key, value, deadline).then(decisionOf)],
      ['try-set', (key, value, deadline) => znodes.set(key, value, deadline).then(decisionOf)],
      ['try-delete', (key, value, deadline) => znodes.delete(key, value, deadline).then(decisionOf)],
      ['watch', (key, _value, deadline) => znodes.watch(key, deadline)],
      ['register', (key, value, deadline) => registrations.register(key, value, deadline)],
      ['touch', (_key, _value, deadline) => registrations.touch(deadline)],
      ['close', (_key, _value, deadline) => registrations.close(deadline)],
      ['sleep', (_key, value, deadline) => registrations.sleep(value, deadline)],
      ['list', (key, _value, deadline) => registrations.list(key, deadline)],
    ]);
    return {
      invoke(invocation, timeoutMs) {
        const { f, key = null, value } = invocation;
        const operation = operations.get(f);
        if (operation !== undefined) return operation(key, value, context.now() + timeoutMs);
        // Leadership is a lock, so a campaign acquires one.
        if (f === 'campaign')
          return locks.invoke({ f: 'acquire', key, value: { mode: candidate.kind } }, timeoutMs);
        return locks.invoke(f === 'resign' ? { ...invocation, f: 'release' } : invocation, timeoutMs);
      },
    };
  };
}

export const client: ClientFactory = coordinationClient(Line);
