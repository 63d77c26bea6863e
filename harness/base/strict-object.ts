/** A schema for a user's options that names a misspelt option, and the options that exist. */
import { z } from 'zod';
import { didYouMean } from './errors.ts';

/** Fields that splitbrain adds to the description of a system. No message offers them to the user. */
const INTERNAL = ['kind', 'locate', 'findServer', 'main', 'runs', 'container'];

export function only<Fields extends z.ZodRawShape>(fields: Fields): z.ZodObject<Fields, z.core.$strict> {
  const names = Object.keys(fields).filter((name) => !INTERNAL.includes(name));
  return z.strictObject(fields, {
    error: (issue) =>
      issue.code === 'unrecognized_keys'
        ? `there is no option "${issue.keys[0]}"${didYouMean(issue.keys[0], names)}; ` +
          `the options are ${names.join(', ')}`
        : undefined,
  });
}
