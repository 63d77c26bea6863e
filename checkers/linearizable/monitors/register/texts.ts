/**
 * The monitor for text that is put, appended to and read whole, as in Porcupine's key-value histories. It needs each
 * piece that was read to come from a single call, and each text that was read to split into pieces in only one way.
 *
 * Then the reads reveal the text that each append found. So an append is a swap of one text for another, and the text
 * is a register with compare-and-set. If no read shows an append, the text that it found is unknown, but no text that
 * was read depends on it. It can take effect wherever a put without a read could: between two blocks of the register.
 * So it is treated as a put.
 */
import type { Json } from '../../../../harness/base/json.ts';
import { show } from '../../../../harness/history/words.ts';
import { type Calls, NEVER } from '../../calls.ts';
import { inapplicable, invalid, type Monitor, type MonitorVerdict } from '../monitor.ts';
import { decideRegister } from './decide.ts';
import { OBSERVE, SET, type Steps, SWAP } from './steps.ts';

/** A text as a linked list of its pieces: the last piece follows the text `prefix`. */
interface TextNode {
  /** The number of the text as a value of the register. */
  readonly value: number;
  readonly text: Json;
  readonly prefix: TextNode | undefined;
}

/** The text that one call puts or appends. */
interface Piece {
  readonly call: number;
  readonly text: string;
  readonly appended: boolean;
  /** Whether another call puts, or appends, the same text. */
  repeated: boolean;
  /** Where a read shows this piece: the text up to and including the piece, and that read. */
  shown: { readonly node: TextNode; readonly read: number } | undefined;
}

/** Limit on the number of distinct lengths of pieces, because `TextReader` tries each length at every offset. */
const LENGTHS_MAX = 16;

/** A monitor for models whose state is the text, or nil. It knows the functions of the model `kv`. */
export const textMonitor: Monitor = {
  name: 'text-zones',
  check(calls, initial) {
    if (initial !== null && typeof initial !== 'string') return inapplicable('the state is not a string');
    const steps = new TextReader(calls, initial).read();
    return 'valid' in steps ? steps : decideRegister(steps);
  },
};

/** Translates calls to the steps of a register. */
class TextReader {
  readonly #calls: Calls;
  readonly #initial: TextNode;
  /** The text of each value. */
  readonly #texts: Json[] = [];
  readonly #puts = new Map<string, Piece>();
  readonly #appends = new Map<string, Piece>();
  readonly #pieces: Piece[] = [];
  readonly #reads: number[] = [];
  readonly #readResults: TextNode[] = [];
  #lengths: readonly number[] = [];
  /** The text that was split last. Most reads continue it. */
  #latest: TextNode | undefined;

  constructor(calls: Calls, initial: string | null) {
    this.#calls = calls;
    this.#initial = this.#newNode(initial, undefined);
  }

  /** The steps; or a verdict if a read is impossible or ambiguous. */
  read(): Steps | MonitorVerdict {
    const why = this.#collect();
    if (why !== undefined) return inapplicable(why);
    const nodes = new Map<number, TextNode>();
    for (const read of this.#reads) {
      const result = this.#calls.columns.result[read];
      const node = nodes.get(result) ?? this.#splitText(this.#calls.values.at(result), read);
      if ('valid' in node) return node;
      nodes.set(result, node);
      this.#readResults.push(node);
    }
    return this.#toSteps();
  }

  /** Separates pieces and reads. Returns a reason if there are other calls. */
  #collect(): string | undefined {
    const { functions, columns, values } = this.#calls;
    const lengths = new Set<number>();
    for (let call = 0; call < this.#calls.length; call++) {
      const f = functions[columns.f[call]];
      if (f === 'get' || f === 'read') {
        if (columns.returned[call] !== NEVER) this.#reads.push(call);
        continue;
      }
      const appended = f === 'append';
      if (!appended && f !== 'put' && f !== 'write') return `a string does not support ${f}`;
      const text = values.at(columns.argument[call]);
      if (typeof text !== 'string' || text === '')
        return `${f} of ${show(text)}, which is not a non-empty string`;
      lengths.add(text.length);
      this.#addPiece({ call, text, appended, repeated: false, shown: undefined });
    }
    this.#lengths = [...lengths];
    return lengths.size > LENGTHS_MAX ? 'the written strings have too many different lengths' : undefined;
  }

  #addPiece(piece: Piece): void {
    const pieces = piece.appended ? this.#appends : this.#puts;
    const same = pieces.get(piece.text);
    if (same === undefined) pieces.set(piece.text, piece);
    else same.repeated = true;
    this.#pieces.push(piece);
  }

  #newNode(text: Json, prefix: TextNode | undefined): TextNode {
    return { value: this.#texts.push(text) - 1, text, prefix };
  }

  #splitText(text: Json, read: number): TextNode | MonitorVerdict {
    if (typeof text !== 'string' || text === '')
      return text === this.#initial.text ? this.#initial : unproducedText(text, read);
    let node = this.#findSplitPrefix(text);
    for (let at = textOf(node).length; at < text.length; at = textOf(node).length) {
      const next = at === 0 ? this.#firstPiece(text, read) : this.#nextPiece(node, text, read);
      if ('valid' in next) return next;
      node = next;
    }
    this.#latest = node;
    return node ?? this.#initial;
  }

  /** The longest prefix of the text that is split already, and whose split the rest of the text cannot change. */
  #findSplitPrefix(text: string): TextNode | undefined {
    let node = this.#latest;
    while (node !== undefined && !text.startsWith(textOf(node))) node = node.prefix;
    // A longer piece may begin where a late piece begins, and reach into the rest: "10" in place of "1".
    const lastSafeStart = textOf(node).length - Math.max(...this.#lengths);
    while (node !== undefined && textOf(node.prefix).length > lastSafeStart) node = node.prefix;
    return node;
  }

  #nextPiece(prefix: TextNode | undefined, text: string, read: number): TextNode | MonitorVerdict {
    const appends = this.#piecesAt(this.#appends, text, textOf(prefix).length);
    return this.#placeIfUnique(appends, prefix, text, read);
  }

  /** The first piece of the text: a put, an append to an empty text, or the initial text. */
  #firstPiece(text: string, read: number): TextNode | MonitorVerdict {
    const initial = this.#initial.text;
    const puts = this.#piecesAt(this.#puts, text, 0);
    // A text that starts with a non-empty initial text continues it, unless a put matches too.
    if (initial !== null && initial !== '') {
      if (!text.startsWith(textOf(this.#initial))) return this.#placeIfUnique(puts, undefined, text, read);
      return puts.length === 0 ? this.#initial : ambiguous(text);
    }
    // The initial text is empty, so an append may come first, unless another call certainly changed the text before.
    const appends = this.#piecesAt(this.#appends, text, 0);
    if (puts.length === 0) return this.#placeIfUnique(appends, this.#initial, text, read);
    const mayBeAppend = appends.some(({ call }) => this.#mayBeFirst(call));
    return mayBeAppend ? ambiguous(text) : this.#placeIfUnique(puts, undefined, text, read);
  }

  /** Whether no put or append certainly precedes the append. A text never becomes empty again. */
  #mayBeFirst(append: number): boolean {
    const { invoked, returned } = this.#calls.columns;
    return this.#pieces.every(({ call }) => returned[call] > invoked[append]);
  }

  #piecesAt(pieces: ReadonlyMap<string, Piece>, text: string, at: number): Piece[] {
    const fits: Piece[] = [];
    for (const length of this.#lengths) {
      const piece = pieces.get(text.slice(at, at + length));
      if (piece?.text.length === length) fits.push(piece);
    }
    return fits;
  }

  #placeIfUnique(
    pieces: readonly Piece[],
    prefix: TextNode | undefined,
    text: string,
    read: number,
  ): TextNode | MonitorVerdict {
    if (pieces.length === 0) return unproducedText(text, read);
    return pieces.length === 1 ? this.#place(pieces[0], prefix, read) : ambiguous(text);
  }

  /** A read shows the piece after the text `prefix`. It is a contradiction if another read shows it elsewhere. */
  #place(piece: Piece, prefix: TextNode | undefined, read: number): TextNode | MonitorVerdict {
    const { text, call, repeated, shown } = piece;
    if (repeated) return inapplicable(`the substring ${show(text)} comes from more than one call`);
    if (shown === undefined) {
      piece.shown = { node: this.#newNode(textOf(prefix) + text, prefix), read };
      return piece.shown.node;
    }
    if (shown.node.prefix === prefix) return shown.node;
    const verb = piece.appended ? 'appended' : 'put';
    const reason = `the substring ${show(text)} was ${verb} once, but reads show it in two places`;
    return invalid([call, shown.read, read], reason);
  }

  #toSteps(): Steps {
    const role = new Uint8Array(this.#calls.length);
    const value = new Int32Array(this.#calls.length);
    const next = new Int32Array(this.#calls.length);
    this.#reads.forEach((read, place) => {
      role[read] = OBSERVE;
      value[read] = this.#readResults[place].value;
    });
    for (const { call, text, shown } of this.#pieces) {
      // A piece that no read shows counts as a put of a value of its own.
      const node = shown?.node ?? this.#newNode(text, undefined);
      const { prefix } = node;
      role[call] = prefix === undefined ? SET : SWAP;
      value[call] = (prefix ?? node).value;
      next[call] = node.value;
    }
    return {
      calls: this.#calls,
      role,
      value,
      next,
      valueCount: this.#texts.length,
      hasSwaps: role.includes(SWAP),
      misses: [],
      swapName: 'append',
      readsShowSwaps: true,
      valueAt: (number) => this.#texts[number] ?? null,
    };
  }
}

/** The text of a node. Nil and a missing node count as empty. */
function textOf(node: TextNode | undefined): string {
  return typeof node?.text === 'string' ? node.text : '';
}

function unproducedText(text: Json, read: number): MonitorVerdict {
  return invalid([read], `${show(text)} was read, which no operations can have produced`);
}

function ambiguous(text: string): MonitorVerdict {
  return inapplicable(`the string ${show(text)} may have been produced in several ways`);
}
