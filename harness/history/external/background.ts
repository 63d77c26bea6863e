/**
 * What an application does besides serving clients, as the history records it: jobs that ran, locks that were held,
 * crashes, and checks of invariants. These entries belong to no client, so they carry the process `nemesis`, and
 * checkers of clients' operations never see them. A run writes them and checkers read them.
 */
import type { Json } from '../../base/json.ts';
import { ASSERTIONS } from '../assertions.ts';
import { AUDIT } from '../recovery.ts';
import { ANSWER } from '../errors.ts';
import type { History, Operation } from '../operation.ts';
import { SEARCH_NAMES } from './run-traits.ts';
import { LEADER_TERMS } from '../terms.ts';
import { CUT } from '../time-up.ts';

/** A job has done its work. The value is that of its `enqueue`. */
export const RAN = 'ran';
/** An instance holds a lock right now. The value is a `Holding`. */
export const HOLDING = 'holding';
/** The name of the checker, and of the entry about an error that nothing caught. The value is an `Uncaught`. */
export const UNCAUGHT = 'uncaught';
/** The kind of that checker's problems. */
export const UNCAUGHT_KIND = 'uncaught error';
/** A program has exited on its own, and no supervisor restarts it. */
export const EXITED = 'exited';
/**
 * The supervisor has restarted a node. After a crash that fails the run, this is a history entry. After any other
 * exit, it is an event in the node's log, whose `message` says why the node exited.
 */
export const RESTARTED = 'restarted';
/** An instance has a new process, whatever ended the old one. Only the histories of devices have this entry. */
export const NEW_PROCESS = 'new-process';
/** The wait for background work is over. The value is a `Drained`. */
export const DRAINED = 'drained';
/** The name of the checker, and of the entry with the outcome of one invariant. The value is an `InvariantOutcome`. */
export const INVARIANTS = 'invariants';
/** Every run of an application ends with this entry. Its value is a `ServiceUse`. */
export const SERVICES = 'services';
/** Only in older histories: the cookies and tokens of a user. */
export const CREDENTIALS = 'credentials';

/** An event as a node reports it, before the history gives it a time. */
export interface BackgroundEvent {
  readonly f: string;
  readonly value: Json;
  /** Absent for a driver that runs in the harness's own process. */
  readonly node?: string;
}

export type Holding = {
  readonly key: string;
  /** The same for all entries of one uninterrupted hold. */
  readonly hold: string;
  /** Milliseconds since the epoch. The instances share one clock, and an entry may reach the history late. */
  readonly atMs: number;
  /** When the instance last woke up from a pause, on the same clock. 0 if it was never paused. */
  readonly resumedMs: number;
  /** Present if this entry ends the hold instead: the library has told the holder that the lock is lost. */
  readonly isLost?: true;
  /**
   * The latest fault that may have kept the instance from its databases: `active`, or its end in nanoseconds. The run
   * adds this. Absent if there was none.
   */
  readonly cutOff?: 'active' | number;
};

export type Uncaught = { readonly message: string; readonly stack: string };

export type Drained = {
  /** For how long nothing had advanced when the wait ended. */
  readonly idleMs: number;
  /** For how long the run went on after that, to see whether work comes again. */
  readonly watchedMs?: number;
};

/** For each service by name, whether an instance has connected to it through its proxy. */
export type ServiceUse = Readonly<Record<string, boolean>>;

/** The number of an invariant's checks that had the same result, and the reason that the first of them gave. */
export type SomeChecks = { readonly count: number; readonly why: string };

export type InvariantOutcome = {
  readonly name: string;
  /** How often it held after the clients had begun. */
  readonly checks: number;
  /** Whether the data that it reads was ever different from the initial data. */
  readonly hasChanged: boolean;
  /** Present if it was violated: the first offending rows, and when it last held, in nanoseconds. */
  readonly broken?: { readonly rows: readonly Json[]; readonly count: number; readonly heldNs: number };
  /** Why it could not be checked at the end of the run. */
  readonly error?: string;
  /** The checks for which a database was unreachable. */
  readonly skipped?: SomeChecks;
  /** The checks in which the invariant seemed violated at first, but held when it was read again. */
  readonly refuted?: SomeChecks;
  /** Why a check neither held nor proved a violation. */
  readonly unclear?: string;
  /** Present if the invariant's function returned nothing and seems to contain no assertion. */
  readonly isSilent?: true;
  /** The tables that it reads and that never had a row. */
  readonly emptyTables?: readonly string[];
};

/** By service: the tables, or the keys of Redis, that an invariant has read. Without `tables`, it may have read any. */
export type InvariantReads = Readonly<
  Record<string, { readonly wire: string; readonly tables?: readonly string[] | undefined }>
>;

/** Stored beside the history, so that a report can find the statements that wrote the invariant's data. */
export interface ViolatedInvariant {
  readonly name: string;
  readonly reads: InvariantReads;
}

/** The last sentence of a violation's explanation, unless the run's statements identify the operations. */
export const SUSPECTS_ARE_GUESSED =
  'The operations shown are a guess: they ran after it last held, and resemble the violation most.';

type Entry<Value> = Operation & { readonly value: Value };

export function backgroundEntries<Value extends Json = Json>(history: History, name: string): Entry<Value>[] {
  return history.filter((entry): entry is Entry<Value> => entry.process === 'nemesis' && entry.f === name);
}

export function isApplicationRun(history: History): boolean {
  return history.findLast(({ process, f }) => process === 'nemesis' && f === SERVICES) !== undefined;
}

/** Entries that share the process `nemesis`, though they say what the system did and not what was done to it. */
// prettier-ignore
const OBSERVATIONS = [
  RAN, HOLDING, UNCAUGHT, EXITED, DRAINED, INVARIANTS, SERVICES, CREDENTIALS, ANSWER, ASSERTIONS, RESTARTED,
  CUT, NEW_PROCESS, AUDIT, LEADER_TERMS, ...SEARCH_NAMES,
];

export function isNemesisAction({ process, f }: Operation): boolean {
  return process === 'nemesis' && !OBSERVATIONS.includes(f);
}

export const NO_INNER_RACES = 'Races inside a statement were not tested: use --runtime process.';

/** These faults only slow an instance down. */
export const MILD_FAULTS = ['statements:delay', 'steps:wait'];

/** `app` for `app-2`. */
export function roleOf(node: string): string {
  return node.replace(/-\d+$/, '');
}
