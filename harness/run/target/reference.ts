/** A *reference* names a target: by a registered name such as `raft`, or by a path such as `./shop.ts`. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { UsageError, didYouMean } from '../../base/errors.ts';

/** A path has a slash, or ends like a script (`shop.ts`), or is `package.json`. */
const PATH_PATTERN = /[/\\]|\.[cm]?[jt]s$|^package\.json$/;

/** Whether a reference to a target or model is the path of a module, and not a registered name such as `raft`. */
export function isPath(reference: string): boolean {
  return PATH_PATTERN.test(reference);
}

/** The URL of the target's module. `registered` has the built-in targets. Throws a UsageError if there is none. */
export function resolveTargetModule(reference: string, registered: Readonly<Record<string, string>>): string {
  if (Object.hasOwn(registered, reference)) return registered[reference];
  if (!isPath(reference)) {
    const names = Object.keys(registered);
    throw new UsageError(
      `there is no target "${reference}"${didYouMean(reference, names)}; there are ${names.join(', ')}, ` +
        'or give the path of your own target, such as ./my-target.ts',
    );
  }
  const path = resolve(reference);
  if (!existsSync(path))
    throw new UsageError(`there is no file ${path}; a target is a registered name or the path of a module`);
  return pathToFileURL(path).href;
}
