/** What the harness and an instance (instance-main.ts) agree on. Requests are JSON over HTTP. */
import type { Json } from '../../base/json.ts';
import type { Place } from '../system.ts';

/** The port of the application's own server. */
export const INSTANCE_PORT = 'http';
/** The port of the requests below. Only an instance with `start` has it. */
export const CONTROL_PORT = 'splitbrain';
export const CONFIG_VARIABLE = 'SPLITBRAIN_INSTANCE';

export const CONTROL = {
  /** Returns an `InstanceInfo`. */
  info: '/info',
  /** Takes a `Request`, and returns an `Outcome`. */
  perform: '/perform',
  /** Takes `{ waitMs, holdMs }`, and returns the id of the step that is now held, or null. */
  hold: '/hold',
  /** Takes `{ id }`. */
  release: '/release',
} as const;

export interface InstanceConfig {
  readonly targetModule: string;
  readonly variant: string;
  /** The role whose `start` or `main` runs. */
  readonly role: string;
  readonly place: Place;
  /** Present for `start`. */
  readonly controlPort?: number;
}

/** A line of output that becomes an event in the history (output-log.ts). */
export function formatEvent(event: string, value: Json | undefined): string {
  return `@splitbrain ${event} ${JSON.stringify(value ?? null)}\n`;
}

export interface InstanceInfo {
  readonly hasSteps: boolean;
}

export type Request = {
  readonly f: string;
  readonly key: string;
  readonly value: Json;
  /** Whether the instance responds at once, and lets the function run on (`Background.detached`). */
  readonly isDetached: boolean;
};

/** `refused`: the function threw a `Refusal`. `bug`: it threw what wrong code throws, such as a TypeError. */
export type Outcome =
  | { readonly type: 'ok'; readonly value?: Json }
  | { readonly type: 'refused' | 'error' | 'bug'; readonly message: string };
