/**
 * Tells whether a stored run must repeat exactly. A change in its setup, such as a guest's image, changes all later
 * events, so a replay is then only a similar run.
 */
import { HarnessError } from '../../base/errors.ts';
import type { Runtime, Setup } from '../../cluster/cluster.ts';

/** The names of what has changed. Undefined if the stored run or the runtime has no setup. */
export async function listChanges(
  stored: Setup | undefined,
  runtime: Runtime,
): Promise<string[] | undefined> {
  const now = stored && (await runtime.identify?.());
  return now && Object.keys({ ...stored, ...now }).filter((name) => stored[name] !== now[name]);
}

export class InexactReplay extends HarnessError {
  constructor(evidence: string) {
    super(
      `the replay should have repeated the stored run exactly, since nothing that it depends on has changed, but ` +
        `${evidence}. Unless the repro was edited, this is a bug in splitbrain, and says nothing about the system`,
    );
  }
}
