/**
 * Notes change no verdict, but a reader of a pass must see them: what a run could not test, and what it has excused.
 * They follow from the record of the run, so a simulation in memory has them too. A search and a suite add them up.
 */
import { plural } from '../../base/words.ts';
import {
  RESTARTED,
  SERVICES,
  type ServiceUse,
  backgroundEntries,
} from '../../history/external/background.ts';
import type { CheckContext, Validity } from '../../history/checker.ts';
import type { TestPlan } from '../../store/results.ts';
import type { Happenings } from '../target.ts';

const NO_INNER_RACES = 'Races inside a statement were not tested: use --runtime process.';
/** The most kinds of notes that are kept for many runs. */
const KINDS_MAX = 20;
const NOTE_MAX = 400;

interface NotedRun extends Omit<Happenings, 'faults'> {
  readonly plan: Pick<TestPlan, 'runtime' | 'known'>;
}

export function listNotes({ plan, history, logs, checks }: NotedRun, valid: Validity): string[] {
  const services = backgroundEntries<ServiceUse>(history, SERVICES).at(0)?.value;
  // A known failure may end in a pass too.
  const mayPass = valid === true || plan.known !== undefined;
  const unused = Object.entries(services ?? {}).filter(([, wasUsed]) => valid === true && !wasUsed);
  return [
    ...(mayPass && services !== undefined && plan.runtime === 'sim' ? [NO_INNER_RACES] : []),
    ...describeRestarts(logs),
    ...checks.flatMap(({ notes = [] }) => notes),
    ...unused.map(
      ([name]) => `No instance connected to the service "${name}" at the address that it was given.`,
    ),
  ];
}

/** One note for all crashes that `supervised` has excused. */
function describeRestarts(logs: CheckContext['logs']): string[] {
  const restarts = Object.entries(logs).flatMap(([node, log]) =>
    log.flatMap(({ event, message }) =>
      event === RESTARTED && typeof message === 'string' ? { node, message } : [],
    ),
  );
  const byNode = [...Map.groupBy(restarts, ({ node }) => node)];
  const counts = byNode.map(([node, own]) => `${node} ${plural(own.length, 'time')}`);
  return restarts
    .slice(0, 1)
    .map(({ message }) => `The supervisor restarted ${counts.join(', ')}. The first crash: ${message}`);
}

/** The notes of many runs. Notes that differ only in their numbers are one kind, and the first stands for all. */
export class NoteTally {
  readonly #kinds = new Map<string, { readonly text: string; runs: number }>();
  #runs = 0;

  add(notes: readonly string[] = []): this {
    this.#runs++;
    for (const [kind, text] of new Map(notes.map((note) => [findKind(note), note]))) {
      const known = this.#kinds.get(kind);
      if (known !== undefined) known.runs++;
      else if (this.#kinds.size < KINDS_MAX)
        this.#kinds.set(kind, { text: text.slice(0, NOTE_MAX), runs: 1 });
    }
    return this;
  }

  get notes(): string[] {
    return [...this.#kinds.values()].map(({ text, runs }) =>
      text === NO_INNER_RACES || this.#runs === 1
        ? text
        : `In ${runs} of ${plural(this.#runs, 'run')}: ${text}`,
    );
  }
}

/** The note up to its example, without counts and the lists that they are in. */
function findKind(note: string): string {
  const [lead] = note.split(': ', 1);
  return lead.replaceAll(/"[^"]*"|(?:\S+ \d+ times?(?:, )?)+|\d[\d,.]*(?: checks?)?/g, (part) =>
    part.startsWith('"') ? part : '#',
  );
}
