/**
 * Watches the files that a recorded application changes. Only local processes need that: a container gets the user's
 * files read-only.
 */
import { FileWatch } from '../../../project/files/watch.ts';
import type { AppSession } from '../../execution/app-session.ts';
import type { SearchContext } from '../../search/context.ts';

export async function whileWatchingFiles<T>(
  { fileWriters, fileRules }: SearchContext,
  { system }: AppSession,
  work: () => Promise<T>,
): Promise<T> {
  const programs = system.listGuardedPrograms?.() ?? [];
  const watch = new FileWatch(fileRules, {
    directories: programs.map(({ directory }) => directory),
    listPids: () => programs.flatMap(({ listPids }) => listPids()),
    programs,
  });
  fileWriters.setWatch(programs.length === 0 ? undefined : watch);
  return work().finally(() => fileWriters.setWatch(undefined));
}
