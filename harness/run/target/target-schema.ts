/**
 * The schemas of a user's target. They cover the fields whose errors would otherwise show only in the middle of a run.
 * That of an external system rejects unknown fields (`only`). For a node program, target-fields.ts reports them.
 */
import { z } from 'zod';
import { LIMITS, atMost } from '../../base/limits.ts';
import { only } from '../../base/strict-object.ts';
import { FUNCTION, SYSTEM } from '../../external/shape.ts';
import { optionRangesShape } from './search-options.ts';

// `allowedErrors` gives the share of calls that may fail.
const EXPECTED_SHARE = 'expected a share from 0 to 1, or one for each operation, such as { buy: 0.25 }';
const SHARE = z.number().min(0, EXPECTED_SHARE).max(1, EXPECTED_SHARE);

const WORKLOAD = z.object({
  name: z.string(),
  generator: FUNCTION,
  finalLimitMs: z.number().positive().optional(),
  mayFail: z.array(z.string()).optional(),
  repeatable: z.array(z.string()).optional(),
  searchOptions: optionRangesShape.optional(),
  checkers: z.array(z.object({ name: z.string() })),
});

const CLAIM = z.object({
  property: z.string(),
  checker: z.string(),
  under: z.union(
    [z.literal('any'), z.array(z.string()), z.strictObject({ except: z.array(z.string()) })],
    "expected 'any', a list of fault types, or { except: [...] }",
  ),
  needs: z.array(z.object({ unmet: z.string(), isMet: FUNCTION })).optional(),
  violatedBy: z.array(z.string()).optional(),
});

export const programTargetShape = z.object({
  name: z
    .string()
    .regex(
      /^\w[\w.-]*$/,
      'expected letters, digits, ".", "_" and "-", because the name is used for directories',
    ),
  summary: z.string(),
  nodeModule: z.string(),
  nodes: z
    .int()
    .min(1)
    .max(...atMost(LIMITS.nodes)),
  nemesis: z.string("expected a string in the format of --nemesis, such as 'partition,kill'").optional(),
  workloads: z.array(WORKLOAD).min(1),
  searchOptions: optionRangesShape.optional(),
  invariants: z.record(z.string(), FUNCTION).optional(),
  allowedErrors: z.union([SHARE, z.record(z.string(), SHARE)], EXPECTED_SHARE).optional(),
  unrecorded: z.array(z.string()).optional(),
  membership: z.object({ view: FUNCTION, request: FUNCTION }).optional(),
  claims: z.array(CLAIM),
});

/** The optional fields that describe an external system's client, in the target or in a variant. */
const CLIENT_FIELDS = z
  .object({
    client: FUNCTION,
    connect: FUNCTION,
    disconnect: FUNCTION,
    connections: z.enum(['replaced', 'kept', 'shared']),
  })
  .partial().shape;

const QUERY_OR_FUNCTION = z.union([z.string().min(1), FUNCTION]);
const DATA_INVARIANT = z.union(
  [QUERY_OR_FUNCTION, z.strictObject({ eventually: QUERY_OR_FUNCTION })],
  'expected an SQL query, a function, or one of them inside { eventually }',
);

const EXPECTED_IGNORE_LIST =
  'expected a list of tables, columns, Redis keys or calls, ' +
  "such as ['access_log', 'users.last_seen', 'rate:*', 'POST /tax/quote']";
/** Matches if an entry of `ignore` has anything besides wildcards, dots and spaces. */
const HAS_NAME = /[^\s*.]/;
const IGNORE = z.array(
  z.string(EXPECTED_IGNORE_LIST).regex(HAS_NAME, 'expected a name; wildcards alone would hide every race'),
  EXPECTED_IGNORE_LIST,
);

const EXTERNAL_VARIANT = only({
  ...CLIENT_FIELDS,
  system: SYSTEM,
  nodeModule: z.string(),
  mistake: z.string(),
  caughtBy: z.string(),
}).partial();

const ONLY_FOR_NODE_PROGRAMS = z
  .undefined('only a target with a nodeModule can have this field; remove it')
  .optional();

export const externalFieldsShape = only({
  ...programTargetShape.shape,
  ...CLIENT_FIELDS,
  // The list may be empty, because `splitbrain races` needs no workload.
  workloads: z.array(WORKLOAD),
  requests: FUNCTION.optional(),
  ignore: IGNORE.optional(),
  mayMiss: FUNCTION.optional(),
  hasNoElections: z.boolean().optional(),
  nodesMin: z.int().optional(),
  checkers: z.array(z.unknown()).optional(),
  nodeModule: z.undefined('expected either a nodeModule or a system, inside defineTarget({ … })').optional(),
  system: SYSTEM,
  variants: z.record(z.string(), EXTERNAL_VARIANT).optional(),
  searchOptions: ONLY_FOR_NODE_PROGRAMS,
  invariants: z.record(z.string(), DATA_INVARIANT).optional(),
  unrecorded: ONLY_FOR_NODE_PROGRAMS,
  membership: z.undefined('membership changes are not supported for an external system').optional(),
});
