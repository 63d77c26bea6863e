/** Options of a node: the limits of a move, and those of Raft for the group that decides on the members. */
import type { JsonObject } from '../../harness/base/json.ts';
import {
  count,
  defaultValues,
  parseOptions,
  splitOptions,
  option,
  type OptionValues,
} from '../lib/options.ts';

const OPTIONS = {
  /** The most keys that an old member lists in one answer. They must also fit into one piece. */
  keysPerPage: option(count, Infinity),
  /** The most keys that are read at the same time. Their values must also fit into one piece together. */
  keysAtOnce: option(count, 64),
};

export type MoveLimits = OptionValues<typeof OPTIONS>;

export const DEFAULTS = defaultValues(OPTIONS);

/** Throws a UsageError that names an impossible limit. Raft checks the other options. */
export function ringOptions(given: JsonObject): { readonly limits: MoveLimits; readonly raft: JsonObject } {
  const [limits, raft] = splitOptions(OPTIONS, given);
  return { limits: parseOptions('hash-ring', OPTIONS, limits), raft };
}
