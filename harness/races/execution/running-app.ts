/** One start of the application, as the parts of its session (app-session.ts) see it. */
import type { SystemAccess } from '../../cluster/access.ts';
import type { Application } from '../../cluster/application.ts';
import type { ChangeLog } from '../../databases/change-log.ts';
import type { AppProfile } from '../profile/profile.ts';
import type { LeakWatch } from './leak-watch.ts';
import type { Traffic } from './traffic.ts';

export interface RunningApp {
  readonly system: SystemAccess;
  readonly application: Application;
  readonly log: ChangeLog;
  readonly traffic: Traffic;
  readonly leakWatch: LeakWatch;
  readonly profile: AppProfile;
  readonly signal: AbortSignal;
  /** The time that one request may take. */
  readonly timeoutMs: number;
  /** Kills an instance in the middle of a trial, and starts it again on the data that it has left. */
  reboot(instance: string, onDown: () => Promise<void>): Promise<void>;
  listDown(): Promise<string[]>;
}
