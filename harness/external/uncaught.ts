/**
 * Errors that a driver throws where no caller can catch them, such as in the handler of a socket. They would end a real
 * program, so they are findings. A plain target's drivers share the harness's process, and the asynchronous context
 * tells their errors from the harness's own.
 */
import { attempt } from '../base/attempt.ts';
import { messageOf } from '../base/errors.ts';
import { hidePasswords } from '../base/passwords.ts';
import type { Uncaught } from '../history/external/background.ts';

/** The event must fit into one line of a node's output. */
const LENGTH_MAX = { message: 500, stack: 4000 };

/** Leaves out the error's other fields, in which drivers keep commands and their passwords. */
export function describeUncaught(error: unknown): Uncaught {
  const isError = error instanceof Error;
  const message = `${isError ? `${error.name}: ` : ''}${messageOf(error)}`;
  return {
    message: hidePasswords(message).slice(0, LENGTH_MAX.message),
    stack: hidePasswords((isError ? error.stack : undefined) ?? message).slice(0, LENGTH_MAX.stack),
  };
}

/**
 * From now on, offers each uncaught error to `take`. Errors that it does not take go their usual way. This is never
 * undone, because a driver may outlive its run.
 */
export function captureUncaught(take: (error: unknown) => boolean): void {
  // This fails if a callback is set already, by an earlier call or by a test runner.
  attempt(() =>
    process.setUncaughtExceptionCaptureCallback((error) => {
      if (take(error) || process.emit('uncaughtException', error)) return;
      process.setUncaughtExceptionCaptureCallback(null);
      throw error;
    }),
  );
}
