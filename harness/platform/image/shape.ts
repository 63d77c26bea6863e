/** The schema of the option `image`, which services and databases share. */
import { z } from 'zod';
import { only } from '../../base/strict-object.ts';

const TEXT = z.string().min(1);
const TEXTS = z.record(z.string(), z.string());

export const IMAGE = z.union(
  [
    TEXT,
    only({ debian: z.array(z.string()) }),
    only({ build: TEXT, dockerfile: TEXT.optional(), args: TEXTS.optional(), target: TEXT.optional() }),
  ],
  "expected the name of an image, { debian: ['package', …] } or { build: 'directory' }",
);
