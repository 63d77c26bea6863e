/** Splits EDN into entries, for a format that inspects each entry before the builder gets it. */
import { EntriesParser, type EntrySink } from '../entries/parser.ts';
import type { SourceName } from '../source.ts';
import { EdnReader } from './reader.ts';

export class EdnEntries extends EntriesParser {
  constructor(source: SourceName, add: EntrySink['add'], noteTorn: EntrySink['noteTorn']) {
    super(EdnReader, { source, add, noteTorn, note: () => undefined });
  }
}
