/** A started application, as the parts of `AppSession` see it. The interface spares them a circular import. */
import type { SystemAccess } from '../../cluster/access.ts';
import type { Application } from '../../cluster/application.ts';
import type { ChangeLog } from '../../external/change-log.ts';
import type { AppProfile } from '../profile/profile.ts';
import type { LeakWatch } from './leak-watch.ts';
import type { Traffic } from './traffic.ts';

export interface RunningApp {
  /** Gives requests access to the instances. Its `entries` are the instances that serve requests. */
  readonly system: SystemAccess;
  /** Controls the proxies in front of the databases, which can hold a statement back or break its connection. */
  readonly application: Application;
  /** Reads and undoes the changes to the databases. */
  readonly log: ChangeLog;
  /** The statements that have passed the proxies. */
  readonly traffic: Traffic;
  readonly leakWatch: LeakWatch;
  readonly profile: AppProfile;
  readonly signal: AbortSignal;
  readonly timeoutMs: number;
  /**
   * Kills an instance and starts it again, without undoing any data.
   *
   * @param onDown runs between the kill and the start
   */
  reboot(instance: string, onDown: () => Promise<void>): Promise<void>;
  listDown(): Promise<string[]>;
}
