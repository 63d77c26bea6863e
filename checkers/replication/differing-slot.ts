/**
 * Explains why the digests of replicas differ (agreement.ts): the two commands of a slot side by side, and when each
 * was applied. An `applied` entry can have `commands`, the ones of the last slots up to its `index`. Each is a pair:
 * how many milliseconds before the entry it was applied, and its text.
 *
 * The digests decide the verdict, and the commands only explain it. Logs can lack commands, so the slot that is shown
 * is the first one known to differ. If none is, the digests are shown.
 */
import { tryParseJson } from '../../harness/base/attempt.ts';
import { isJsonObject, asList, type Json, type JsonObject } from '../../harness/base/json.ts';
import type { Problem } from '../../harness/history/checker.ts';
import type { Cell, Figure, Lane } from '../../harness/history/figure.ts';
import { formatList } from '../../harness/base/words.ts';
import { operationWords, show } from '../../harness/history/words.ts';

/** The most characters of a command in a sentence or a label. `FIELDS_MAX` limits its fields in a table. */
const WORDS_MAX = 40;
const FIELDS_MAX = 6;

export interface AppliedEntry {
  readonly node: string;
  /** The group whose log it is. Undefined if the nodes form only one. */
  readonly service: Json | undefined;
  readonly index: number;
  readonly digest: string;
  /** Milliseconds since the epoch, by the node's own clock. */
  readonly time: number;
  readonly commands: Json | undefined;
}

/** What a node had at a slot: a command or a digest. */
interface Content {
  readonly node: string;
  readonly index: number;
  readonly time: number;
  readonly text: string;
}

/** All nodes with the same content, the earliest first. */
type Side = readonly Content[];

export function ofService(service: Json | undefined): string {
  return typeof service === 'string' ? ` of ${service}` : '';
}

/** All items at the first index where items differ. */
export function firstDifference<T extends { readonly index: number }>(
  items: readonly T[],
  textOf: (item: T) => string,
): readonly T[] | undefined {
  const differing = [...Map.groupBy(items, ({ index }) => index).values()].filter(
    (atIndex) => new Set(atIndex.map(textOf)).size > 1,
  );
  return differing.sort(([a], [b]) => a.index - b.index).at(0);
}

function commandsIn({ node, index, time, commands }: AppliedEntry): Content[] {
  if (!Array.isArray(commands)) return [];
  return (commands as readonly Json[]).flatMap((pair, position, { length }) => {
    const [agoMs, text] = asList(pair);
    if (typeof agoMs !== 'number' || typeof text !== 'string') return [];
    return [{ node, index: index - length + 1 + position, time: time - agoMs, text }];
  });
}

/** The two different contents that were applied first. */
function sidesOf(contents: readonly Content[]): Side[] {
  const inOrder = contents.toSorted((a, b) => a.time - b.time);
  return [...Map.groupBy(inOrder, ({ text }) => text).values()].slice(0, 2);
}

/** The fields of a command. Empty if the text is not a JSON object, for example because the node truncated it. */
function fieldsOf(text: string): Partial<JsonObject> {
  const command = tryParseJson(text);
  return isJsonObject(command) ? command : {};
}

/** Such as `write 5 on key 1`, or else the beginning of the text. */
function commandWords(text: string): string {
  if (text === 'null') return 'a no-op';
  const { f, key = null, value = null } = fieldsOf(text);
  const where = key === null ? '' : ` on key ${show(key)}`;
  const words = typeof f === 'string' ? operationWords(f, value, null) + where : text;
  return words.length > WORDS_MAX ? `${words.slice(0, WORDS_MAX)}…` : words;
}

/** Formats an object as `session 1, sequence 7`, so that it can wrap in a narrow column. */
function fieldWords(value: Json | undefined): string {
  if (value === undefined) return 'none';
  const parts = isJsonObject(value) ? Object.entries(value) : [];
  return parts.map(([name, part]) => `${name} ${JSON.stringify(part)}`).join(', ') || JSON.stringify(value);
}

function commandRows(texts: readonly string[]): Cell[][] {
  const commands = texts.map(fieldsOf);
  if (commands.some((fields) => Object.keys(fields).length === 0))
    return [['command', ...texts.map((text) => ({ wrong: text === 'null' ? 'no-op' : text }))]];
  return [...new Set(commands.flatMap((fields) => Object.keys(fields)))].slice(0, FIELDS_MAX).map((name) => {
    const [left, right] = commands.map((fields) => fieldWords(fields[name]));
    return left === right ? [name, left, right] : [name, { wrong: left }, { wrong: right }];
  });
}

function sideBySide(title: string, sides: readonly Side[], rows: readonly Cell[][]): Figure {
  return {
    shape: 'table',
    title,
    columns: [
      'applied by',
      ...sides.map((side) => formatList([...new Set(side.map(({ node }) => node))].sort())),
    ],
    rows: [...rows, ['first applied', ...sides.map(([{ time }]) => ({ at: { logged: time } }))]],
  };
}

/** A node applies a slot again after each restart. Only its first application on each side is drawn. */
function drawTimeline(title: string, sides: readonly Side[], wordsOf: (text: string) => string): Figure {
  const firsts = sides.flatMap((side) =>
    [...Map.groupBy(side, ({ node }) => node).values()].map(([first]) => first),
  );
  const lanes = [...Map.groupBy(firsts, ({ node }) => node)].map(([node, contents]): Lane => ({
    name: node,
    node,
    marks: contents.map(({ time, text }) => ({
      from: { logged: time },
      label: wordsOf(text),
      ...(text !== sides[0][0].text && { look: 'wrong' }),
    })),
  }));
  return { shape: 'lanes', title, lanes };
}

/**
 * @param differing the entries of the first index with different digests
 * @param group every `applied` entry of the same group
 */
export function explainDigests(
  differing: readonly AppliedEntry[],
  group: readonly AppliedEntry[],
): Pick<Problem, 'sentence' | 'nodes' | 'figures'> {
  const [{ index, service }] = differing;
  const commands = firstDifference(
    group.flatMap(commandsIn).filter((command) => command.index <= index),
    ({ text }) => text,
  );
  const sides = sidesOf(commands ?? differing.map((entry) => ({ ...entry, text: entry.digest })));
  const [[earlier], [later]] = sides;
  const slot = `slot ${earlier.index}${ofService(service)}`;
  const nodes = [...new Set([earlier.node, later.node])];
  if (commands === undefined) {
    const who = nodes.length === 1 ? `Before and after a restart, ${earlier.node}` : formatList(nodes);
    return {
      sentence: `${who} applied different commands in ${slot} or before it.`,
      nodes,
      figures: [drawTimeline(`Digests of the commands up to ${slot}`, sides, (text) => `digest ${text}`)],
    };
  }
  const first = commandWords(earlier.text);
  const second = commandWords(later.text);
  return {
    sentence:
      `In ${slot}, ${earlier.node} applied ${first}, but ${nodes.length === 1 ? 'it also' : later.node} applied ` +
      `${first === second ? 'another ' : ''}${second}.`,
    nodes,
    figures: [
      sideBySide(`The commands in ${slot}`, sides, commandRows([earlier.text, later.text])),
      drawTimeline(`When the nodes applied ${slot}`, sides, commandWords),
    ],
  };
}
