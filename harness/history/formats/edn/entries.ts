/** Splits EDN into entries, for a format that inspects each entry before the builder gets it. */
import { EntriesParser, type EntrySink } from '../entries/parser.ts';
import type { SourceName } from '../source.ts';

export class EdnEntries extends EntriesParser {
  constructor(source: SourceName, add: EntrySink['add'], noteTorn: EntrySink['noteTorn']) {
    super('edn', { source, add, noteTorn, note: () => undefined });
  }
}
