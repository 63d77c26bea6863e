/**
 * A server that has lost a session, for example in a restart, often redirects to its login page instead of doing the
 * work. That looks like the redirect after a form, so a checker would report a lost write. But a sign-up or a logout
 * rightly ends there too. So the redirect counts only for an operation that has succeeded without it.
 */
import type { Visit } from '../visit.ts';

const LOGIN_PAGE = /\/(?:(?:log|sign)[-_]?(?:in|on)|sessions?\/new|auth|authorize)\b/i;

/** For each run, the operations that have succeeded without a redirect to a login page. */
const servedByRun = new WeakMap<object, Set<string>>();

/** Call when the function of the operation `f` has returned. Throws if that does not prove its success. */
export function assertLoggedIn(run: object, f: string, { redirect }: Visit): void {
  const served = servedByRun.getOrInsertComputed(run, () => new Set());
  const path = redirect?.location.split('?', 1)[0] ?? '';
  if (!LOGIN_PAGE.test(path)) served.add(f);
  else if (served.has(f))
    throw new Error(
      `redirected to the login page ${path}; if a fault may end a session, move the login to \`connect\``,
    );
}
