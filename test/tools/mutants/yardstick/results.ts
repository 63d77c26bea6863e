/** `results.json` of the yardstick: the searches for each bug, and the runs of each correct server. */
import { z } from 'zod';
import { writeRows } from '../../figures/result-file.ts';
import { findingShape } from '../catalogue/findings.ts';
import { readRows } from '../results.ts';

const RESULTS = new URL('./results.json', import.meta.url);

const rowShape = z.discriminatedUnion('kind', [
  // `repeats` are further searches with other seeds.
  findingShape.extend({
    kind: z.literal('search'),
    repeats: z.array(findingShape.shape.search).optional(),
  }),
  z.strictObject({
    kind: z.literal('correct'),
    name: z.string(),
    version: z.string(),
    runs: z.int(),
    failed: z.int(),
    notJudged: z.int(),
  }),
]);

export type YardstickRow = z.infer<typeof rowShape>;

export function readYardstick<Kind extends YardstickRow['kind']>(
  kind: Kind,
): (YardstickRow & { kind: Kind })[] {
  return readRows(RESULTS, z.array(rowShape)).filter((row) => row.kind === kind);
}

/** Reads the file again, because another command may be measuring other rows. */
export function keepRow(row: YardstickRow): Promise<void> {
  const key = ({ kind, name }: YardstickRow): string => `${kind} ${name}`;
  const others = readRows(RESULTS, z.array(rowShape)).filter((other) => key(other) !== key(row));
  return writeRows(
    [...others, row].toSorted((a, b) => (key(a) < key(b) ? -1 : 1)),
    RESULTS,
  );
}
