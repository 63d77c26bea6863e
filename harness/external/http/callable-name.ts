/**
 * In a client function, `session` is two things: the client's name, which is a string, and the function that gives a
 * user (users.ts). No value is both, since drivers and `===` tell a function from a string. So it is the string until
 * the run's target has tried to call it, which a target that only wants the name never does. From then on it is a
 * function that converts to the name.
 *
 * Most targets call it in `setup`. Otherwise the first call throws, and the client function starts again. That never
 * happens after a call of `user`, whose requests may be on their way before any socket shows it.
 */
import type { SystemUsers } from '../../cluster/access.ts';

/** Calls `work` with the value of `session`. `hasSent` tells whether `work` has written to a socket. */
export async function withSession<T>(
  users: SystemUsers,
  name: string,
  hasSent: () => boolean,
  work: (session: unknown) => T,
): Promise<Awaited<T>> {
  if (users.called.has('session')) return await work(toCallable(users, name));
  let hasWaited = false as boolean;
  // Every operation comes here, and `queueMicrotask` costs more than a promise.
  void Promise.resolve().then(() => process.nextTick(() => (hasWaited = true)));
  try {
    return await work(name);
  } catch (error) {
    if (!(error instanceof TypeError) || !error.message.includes(' is not a function')) throw error;
    // If something else is not a function, the same error comes again.
    if (!hasWaited && !hasSent() && !users.called.has('user')) return await work(toCallable(users, name));
    if (!/\bsession\d* is not a function/.test(error.message)) throw error;
    // Starting again could repeat an effect, so this one operation has an unknown outcome.
    users.called.add('session');
    throw new Error('the first call of session(name) came too late; write user(name)', { cause: error });
  }
}

function toCallable(users: SystemUsers, name: string): unknown {
  const convert = (): string => name;
  return Object.assign((user: string) => users.session(user), { toJSON: convert, toString: convert });
}
