/**
 * Sums up the notes of many runs, as in "In 3 of 10 runs: The supervisor restarted …". A note differs from run to run
 * in its numbers and details, so notes are grouped by their *template*, which is the text without those parts. The
 * first run's text stands for the group.
 */
import { plural } from '../../base/words.ts';
import { NO_INNER_RACES } from '../../history/external/background.ts';

// These two limits keep the summary of many runs short.
const TALLIED_NOTES_MAX = 20;
const TALLIED_NOTE_LENGTH_MAX = 400;

export class NoteTally {
  readonly #notesByTemplate = new Map<string, { readonly text: string; runCount: number }>();
  #runCount = 0;

  /** Adds the notes of one run. Call it also for a run without notes, which counts towards the total. */
  add(notes: readonly string[] = []): this {
    this.#runCount++;
    // A template counts only once per run.
    const textsByTemplate = new Map(notes.map((note) => [toTemplate(note), note]));
    for (const [template, text] of textsByTemplate) {
      const tallied = this.#notesByTemplate.get(template);
      if (tallied !== undefined) tallied.runCount++;
      else if (this.#notesByTemplate.size < TALLIED_NOTES_MAX)
        this.#notesByTemplate.set(template, { text: text.slice(0, TALLIED_NOTE_LENGTH_MAX), runCount: 1 });
    }
    return this;
  }

  get notes(): string[] {
    return [...this.#notesByTemplate.values()].map(({ text, runCount }) => {
      // `NO_INNER_RACES` is about the simulator, and not about particular runs.
      const needsCount = this.#runCount > 1 && text !== NO_INNER_RACES;
      return needsCount ? `In ${runCount} of ${plural(this.#runCount, 'run')}: ${text}` : text;
    });
  }
}

/** A name in quotes, such as `"add2"`. It is matched only so that the digits in it are not taken for a number. */
const QUOTED_NAME = /"[^"]*"/;
/** A list such as `n1 2 times, n3 1 time`. */
const COUNTS_PER_NODE = /(?:\S+ \d+ times?(?:, )?)+/;
/** A number such as `1,200` or `0.5`, with the noun in `1 check` and `3 checks`. */
const NUMBER = /\d[\d,.]*(?: checks?)?/;
const TEMPLATE_PART = new RegExp(
  [QUOTED_NAME, COUNTS_PER_NODE, NUMBER].map(({ source }) => source).join('|'),
  'g',
);

/**
 * Returns what a note has in common with the same note of other runs: its text before the first colon, with `#` for
 * each count. For example, "The supervisor restarted #. The first crash".
 */
function toTemplate(note: string): string {
  const [beforeColon] = note.split(': ', 1);
  return beforeColon.replaceAll(TEMPLATE_PART, (part) => (part.startsWith('"') ? part : '#'));
}
