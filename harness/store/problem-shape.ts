/**
 * Validates problems, which come from users' checkers and from files. A malformed field must not hide a violation, so
 * it is only left out, and named in the explanation.
 */
import { z } from 'zod';
import type { Examined, Problem } from '../history/checker.ts';
import type { CodePlace } from '../history/code-place.ts';
import { isJsonObject } from '../base/json.ts';
import type { FieldShapes } from './field-shapes.ts';

export const validityShape = z.union([z.boolean(), z.literal('unknown')]);

const index = z.int().min(0);
const texts = z.array(z.string());
const moment = z.union([z.number(), z.object({ logged: z.number() })]);
const scalar = z.union([z.string(), z.number()]);

const mark = z.object({
  from: moment,
  to: z.union([moment, z.literal('open')]).optional(),
  label: z.string(),
  look: z.enum(['wrong', 'unsure', 'refused', 'state']).optional(),
});

const figure = z.discriminatedUnion('shape', [
  z.object({
    shape: z.literal('lanes'),
    title: z.string(),
    lanes: z.array(z.object({ name: z.string(), node: z.string().optional(), marks: z.array(mark) })),
    overlap: z.object({ from: moment, to: moment, label: z.string() }).optional(),
  }),
  z.object({
    shape: z.literal('ring'),
    title: z.string(),
    members: z
      .array(z.object({ name: z.string(), lines: texts, arrow: z.string(), reason: z.string() }))
      .min(1),
  }),
  z.object({
    shape: z.literal('table'),
    title: z.string(),
    columns: texts,
    rows: z.array(z.array(z.union([scalar, z.object({ wrong: scalar }), z.object({ at: moment })]))),
  }),
]);

export const codePlaceShape = z.object({
  file: z.string(),
  line: z.int().min(1),
  column: z.int().min(1).exactOptional(),
  function: z.string().exactOptional(),
  source: z.object({ firstLine: z.int().min(1), lines: texts }).exactOptional(),
} satisfies FieldShapes<CodePlace>);

const problem = z
  .object({
    title: z.string(),
    explanation: z.string(),
    operations: z.array(index),
    window: z.tuple([z.number(), z.number()]),
    sentence: z.string(),
    kind: z.string(),
    namedAs: z.string(),
    origin: z.string(),
    afterCrash: z.literal(true),
    unlisted: z.int().min(0),
    key: z.json(),
    culprit: index,
    missed: index,
    mismatch: z.object({ expected: z.string(), got: z.string() }),
    labels: z.record(z.string(), z.string()),
    nodes: texts,
    figures: z.array(figure),
    clues: texts,
    statements: figure,
    remark: z.string(),
    clientHint: z.string(),
    linearization: z.object({
      order: z.array(index),
      states: texts,
      stuck: z.array(z.object({ operation: index, why: z.string() })),
    }),
    secondOpinion: z.object({ algorithm: z.string(), valid: validityShape }),
    stack: z.string(),
    place: codePlaceShape,
  } satisfies FieldShapes<Problem>)
  .partial();

/** Returns a problem with the well-formed fields of this value. A plain string becomes the title. */
export function sanitizeProblem(value: unknown): Problem {
  const given = isJsonObject(value) ? value : { title: value };
  const issues = new Map(problem.safeParse(given).error?.issues.map((issue) => [issue.path[0], issue]));
  const kept: Partial<Problem> = Object.fromEntries(
    Object.entries(given).filter(([field]) => !issues.has(field)),
  );
  const { title = 'A problem without a title', explanation = '' } = kept;
  const remarks = [...issues.values()].map(
    ({ path, message }) => `(A malformed field of this problem was omitted: ${path.join('.')}: ${message}.)`,
  );
  return { ...kept, title, explanation: [explanation, ...remarks].join(' ') };
}

export const examinedShape = z.object({
  judged: z.number().min(0),
  what: z.string().optional(),
  leftOut: z.array(z.object({ f: z.string(), count: z.number(), matters: z.boolean() })).optional(),
  remedy: z.string().optional(),
  unread: z.string().optional(),
  invariants: z.record(z.string(), z.union([z.literal(true), z.string()])).optional(),
} satisfies FieldShapes<Examined>);
