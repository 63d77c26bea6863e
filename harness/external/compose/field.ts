/**
 * A value in a compose file, with its place, so that each error can name the file, the line and the field. Fields are
 * views of the YAML syntax tree. That keeps scalars as they are written (`1.10`, `0777`), and an alias costs nothing
 * until it is read.
 */
import { resolve } from 'node:path';
import { type LineCounter, type Node, type Pair, isAlias, isMap, isNode, isScalar, isSeq, visit } from 'yaml';
import { didYouMean } from '../../base/errors.ts';
import { ensureHome } from '../../base/home.ts';
import { type Refuse, readText, refuseAt } from './text-file.ts';
import { type Variables, interpolate } from './variables.ts';
import { parseYaml } from './yaml.ts';

export interface Context {
  readonly variables: Variables;
  /** Differences from what the user may expect, which do not stop the test. */
  readonly warnings: Set<string>;
  readonly ignored: Set<string>;
}

interface Source extends Context {
  readonly file: string;
  /** Where relative paths start. */
  readonly directory: string;
  readonly lines: LineCounter;
  /** The anchored node to which each alias refers. */
  readonly aliased: Map<unknown, Node>;
  /** The pairs of each map that was read, with those of its merge keys. */
  readonly merged: Map<unknown, ReadonlyMap<string, Pair>>;
}

const NON_BREAKING_SPACE_ERROR = 'found a non-breaking space; replace it with a regular space';

/** @param refuseFile throws an error located at the field that names the file */
export function readFields(file: string, directory: string, context: Context, refuseFile: Refuse): Field {
  const text = readText(file, refuseFile);
  const { document, lines } = parseYaml(text);
  const refuse = (offset: number, problem: string): never =>
    refuseAt(`${file}:${lines.linePos(offset).line}`)(problem);
  for (const { code, pos, message } of document.errors) {
    if (text.slice(...pos).includes('\u00a0')) refuse(pos[0], NON_BREAKING_SPACE_ERROR);
    if (code === 'MULTIPLE_DOCS') refuse(pos[0], 'the file contains a second YAML document; merge the two');
    refuse(pos[0], `invalid YAML: ${message}`);
  }
  const anchors = new Map<string, Node>();
  const aliased = new Map<unknown, Node>();
  visit(document, {
    Node(_, node, parents) {
      const fail = (problem: string): never => refuse(offsetOf(node), problem);
      if (/^!(?!reset$|override$)/.test(node.tag ?? ''))
        fail('the only supported YAML tags are !reset and !override; quote a string that begins with "!"');
      if (isScalar(node) && node.type === 'PLAIN' && /(^-?|:)\u00a0/.test(node.source ?? ''))
        fail(NON_BREAKING_SPACE_ERROR);
      if (node.anchor !== undefined) anchors.set(node.anchor, node);
      if (!isAlias(node)) return;
      const { source: name } = node;
      const anchor =
        anchors.get(name) ??
        fail(`there is no anchor &${name} above${didYouMean(name, [...anchors.keys()])}`);
      if (parents.includes(anchor)) fail(`the alias *${name} is used inside its own anchor; move it out`);
      aliased.set(node, anchor);
    },
  });
  return new Field({ ...context, file, directory, lines, aliased, merged: new Map() }, '', document.contents);
}

const offsetOf = (node: unknown): number => (isNode(node) ? (node.range?.[0] ?? 0) : 0);

/** Of the fields that several files give for one place, returns those that no `!reset` or `!override` discards. */
export function inForce(layers: readonly Field[]): Field[] {
  const last = layers.findLastIndex(({ tag }) => tag === '!reset' || tag === '!override');
  return layers.slice(Math.max(last, 0)).filter(({ tag }) => tag !== '!reset');
}

/** Plain values that Compose reads as a number, a flag or a date, and then spells another way. */
const REFORMATTED_BY_COMPOSE =
  /^(?:[-+]?0[\dxob]\w*|\+[\d.]+|-?\d*\.\d*0|-?[\d.]+e[-+]?\d+|\d+(?:_\d+)+|\d{4}-\d\d-\d\d|True|TRUE|False|FALSE)$/;

const UNIT_MS: Record<string, number> = { ns: 1e-6, us: 1e-3, µs: 1e-3, ms: 1, s: 1e3, m: 60e3, h: 3600e3 };

export class Field {
  readonly #source: Source;
  /** The field's place in the file, such as `services.db.ports[0]`. */
  readonly #path: string;
  readonly #node: unknown;
  readonly #offset: number;

  /** @param key the node whose line is named in errors */
  constructor(source: Source, path: string, node: unknown, key = node) {
    this.#source = source;
    this.#path = path;
    this.#node = source.aliased.get(node) ?? node;
    this.#offset = offsetOf(key);
  }

  get place(): string {
    const { file, lines } = this.#source;
    return `${file}:${lines.linePos(this.#offset).line}${this.#path && `: ${this.#path}`}`;
  }

  get form(): 'nothing' | 'a string' | 'a list' | 'a map' {
    if (isMap(this.#node)) return 'a map';
    if (isSeq(this.#node)) return 'a list';
    return isScalar(this.#node) && this.#node.value !== null ? 'a string' : 'nothing';
  }

  get tag(): string | undefined {
    return isNode(this.#node) ? this.#node.tag : undefined;
  }

  /** The text of a value without quotes, before its variables are replaced. */
  get #plain(): string {
    return isScalar(this.#node) && this.#node.type === 'PLAIN' ? (this.#node.source ?? '') : '';
  }

  warn(words: string): void {
    this.#source.warnings.add(`${this.place}: ${words}`);
  }

  ignore(name: string): void {
    this.#source.ignored.add(name);
  }

  readonly refuse: Refuse = (problem) => refuseAt(this.place)(problem);

  /** The text as it is written, with its variables replaced. */
  text(): string {
    if (!isScalar(this.#node) || this.form === 'nothing')
      this.refuse(
        `expected a string, got ${this.form}${this.form === 'a map' ? '; quote a string that has ": "' : ''}`,
      );
    return interpolate(this.#node.source ?? '', this.#source.variables, this.refuse);
  }

  /** The text to assign to a variable. The warning does not quote it, because it may be a password. */
  value(): string | undefined {
    if (REFORMATTED_BY_COMPOSE.test(this.#plain))
      this.warn('this value is used as written, but Docker Compose would reformat it; quote it');
    return this.form === 'nothing' ? undefined : this.text();
  }

  /** The pattern's capture groups. Throws if the text does not match. */
  match(pattern: RegExp, expected: string): string[] {
    return (pattern.exec(this.text()) ?? this.refuse(`expected ${expected}, got "${this.text()}"`)).slice(1);
  }

  /** The value that `meanings` has for the text. Throws if the text is not one of its keys. */
  choice<T>(meanings: Readonly<Record<string, T>>, text = this.text()): T {
    if (Object.hasOwn(meanings, text)) return meanings[text];
    const known = Object.keys(meanings);
    return this.refuse(`expected one of ${known.join(', ')}, got "${text}"${didYouMean(text, known)}`);
  }

  flag(): boolean {
    const meanings = { true: true, false: false, yes: true, no: false, on: true, off: false };
    return this.choice(meanings, this.text().toLowerCase());
  }

  integer(): number {
    return Number(this.match(/^(-?\d{1,15})$/, 'an integer')[0]);
  }

  /** The mode of a file. As in Compose, a plain number without a leading 0 is decimal. */
  mode(): number {
    if (/^[1-9]\d*$/.test(this.#plain)) return this.integer();
    return parseInt(this.match(/^(?:0o)?([0-7]{1,6})$/, 'an octal mode such as 0440')[0], 8);
  }

  milliseconds(): number {
    this.match(/^(0|(?:\d+(?:\.\d+)?(?:[nuµm]?s|m|h))+)$/, 'a duration such as 500ms or 1m30s');
    const parts = [...this.text().matchAll(/([\d.]+)([^\d.]+)/g)];
    return Math.ceil(parts.reduce((sum, [, amount, unit]) => sum + Number(amount) * UNIT_MS[unit], 0));
  }

  /** An absolute path of this machine. */
  localPath(text = this.text()): string {
    return resolve(this.#source.directory, text.replace(/^~(?=\/|$)/, ensureHome));
  }

  /** The items of a list. A text counts as a list of one. */
  items(): Field[] {
    if (isSeq(this.#node))
      return this.#node.items.map((item, index) => new Field(this.#source, `${this.#path}[${index}]`, item));
    if (this.form === 'a map') this.refuse('expected a list, got a map; begin each item with "- "');
    return this.form === 'nothing' ? [] : [this];
  }

  entries(): [string, Field][] {
    return [...this.#pairs()].map(([name, pair]) => [name, this.#child(name, pair)]);
  }

  /** The map's entry of this name, even if its value is empty. */
  entry(name: string): Field | undefined {
    const pair = this.#pairs().get(name);
    return pair && this.#child(name, pair);
  }

  #child(name: string, { key, value }: Pair): Field {
    return new Field(this.#source, this.#path === '' ? name : `${this.#path}.${name}`, value, key);
  }

  #pairs(): ReadonlyMap<string, Pair> {
    if (this.form === 'nothing') return new Map();
    if (!isMap(this.#node)) this.refuse(`expected a map of "name: value", got ${this.form}`);
    const pairs = this.#source.merged.get(this.#node) ?? this.#merge(this.#node.items);
    this.#source.merged.set(this.#node, pairs);
    return pairs;
  }

  /** A map's own keys override those merged by `<<`. Among merged maps, the earlier one wins. */
  #merge(written: readonly Pair[]): Map<string, Pair> {
    const ownPairs = new Map<string, Pair>();
    const bases: Field[] = [];
    for (const pair of written) {
      const key = this.#source.aliased.get(pair.key) ?? pair.key;
      const name =
        (isScalar(key) ? key.source : undefined) ?? this.refuse('expected a string before each ":"');
      const child = this.#child(name, pair);
      if (ownPairs.has(name)) child.refuse('is defined twice; remove one');
      if (name === '<<') bases.push(...(child.form === 'a list' ? child.items() : [child]));
      else ownPairs.set(name, pair);
    }
    return new Map([...bases.toReversed().flatMap((base) => [...base.#pairs()]), ...ownPairs]);
  }
}
