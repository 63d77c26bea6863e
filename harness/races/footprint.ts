/** What a statement does to the data, as far as its reading and the schema tell. */
import type { Schema } from '../external/databases/change.ts';
import { type Sent, findEffect } from './traffic.ts';

/** Stands for every table of a service. */
export const ANY = '*';
const WRITE =
  /(?:^|[(;)] )(?:insert into|update|delete from|merge into|truncate|copy)(?: table| only)* (?:\S+ \. )?(\S+)/g;

/** Tables have the names of `Change.table`. */
export interface Footprint {
  readonly kind: 'read' | 'write' | 'commit' | 'other';
  /** The tables that the statement names. One that it only writes is not among `reads`. */
  readonly reads: readonly string[];
  readonly writes: readonly string[];
  /** These err towards more: foreign keys, views, triggers and functions count. They may have `ANY`. */
  readonly mayRead: readonly string[];
  readonly mayWrite: readonly string[];
  /** Whether it is a write that decides by what it reads, such as `INSERT … SELECT`. */
  readonly isConditional: boolean;
  /** Whether the service has responded with an error. */
  readonly hasFailed: boolean;
  /** Whether it is a write that has found no row. */
  readonly hasMissed: boolean;
  /** Equal for equal replies. */
  readonly reply: string;
}

export function findFootprint(statement: Sent, schema: Schema | undefined): Footprint {
  const { template, outcome } = statement;
  const result = {
    isConditional: /^with |\bselect\b/.test(template),
    hasFailed: outcome.startsWith('error'),
    hasMissed: /^(?!SELECT)[A-Z]+(?: 0)+$/.test(outcome),
    reply: outcome,
  };
  const none = { reads: [], writes: [], mayRead: [], mayWrite: [], ...result };
  if (schema === undefined) {
    const kind = findEffect(statement) ?? 'other';
    return { ...none, kind, mayRead: kind === 'other' ? [] : [ANY], mayWrite: kind === 'write' ? [ANY] : [] };
  }
  if (template.startsWith('commit ')) return { ...none, kind: 'commit' };
  const mentions = (name: string): boolean => ` ${template} `.includes(` ${name.toLowerCase()} `);
  const names = Object.keys(schema.tables);
  const targets = [...template.matchAll(WRITE)].map(([, name]) => name);
  const writes = names.filter((name) => targets.includes(name.toLowerCase()));
  const named = names.filter(mentions);
  const reads = named.filter((name) => !writes.includes(name));
  const isOpaque =
    /^(?:call|do|execute)\b/.test(template) ||
    schema.functions.some((name) => mentions(`${name} (`)) ||
    writes.length < new Set(targets).size ||
    writes.some((name) => schema.triggered.includes(name));
  if (isOpaque) return { ...result, kind: 'write', reads, writes, mayRead: [ANY], mayWrite: [ANY] };
  const parents = writes.flatMap((name) => schema.tables[name]);
  const children = names.filter((name) => schema.tables[name].some((one) => writes.includes(one)));
  return {
    ...result,
    kind: writes.length > 0 ? 'write' : reads.length > 0 ? 'read' : 'other',
    reads,
    writes,
    mayRead: template.endsWith('…') || schema.views.some(mentions) ? [ANY] : [...named, ...parents],
    // A deletion also affects the rows that another request is about to add.
    mayWrite: /\b(?:delete from|truncate) /.test(template) ? [...writes, ...children] : writes,
  };
}
