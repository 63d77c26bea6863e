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

/** A text as a linked list of its pieces: the last piece follows the text `after`. */
interface Node {
  readonly value: number;
  readonly text: Json;
  readonly after: Node | undefined;
}

/** The text that one call puts or appends. */
interface Piece {
  readonly call: number;
  readonly text: string;
  readonly appended: boolean;
  /** Whether another call puts, or appends, the same text. */
  repeated: boolean;
  /** Where a read shows this piece: the text up to and including the piece, and that read. */
  shown: { readonly node: Node; readonly read: number } | undefined;
}

/** Limit on the number of distinct lengths of pieces, because `TextReader` tries each length at every offset. */
const LENGTHS_MAX = 16;

/** A monitor for models whose state is the text, or nil. It knows the functions of the model `kv`. */
export const textMonitor: Monitor = {
  name: 'text-zones',
  check(calls, initial) {
    if (initial !== null && typeof initial !== 'string') {
      return inapplicable('the state is not a string');
    }
    const steps = new TextReader(calls, initial).read();
    return 'valid' in steps ? steps : decideRegister(steps);
  },
};

/** Translates calls to the steps of a register. */
class TextReader {
  readonly #calls: Calls;
  readonly #root: Node;
  /** The text of each value. */
  readonly #texts: Json[] = [];
  readonly #puts = new Map<string, Piece>();
  readonly #appends = new Map<string, Piece>();
  /** The pieces of all puts and appends. */
  readonly #changes: Piece[] = [];
  readonly #reads: number[] = [];
  /** The result of each read, in order of `#reads`. */
  readonly #found: Node[] = [];
  #lengths: readonly number[] = [];
  /** The text that was split last. Most reads continue it. */
  #latest: Node | undefined;

  constructor(calls: Calls, initial: string | null) {
    this.#calls = calls;
    this.#root = this.#newNode(initial, undefined);
  }

  /** The steps; or a verdict if a read is impossible or ambiguous. */
  read(): Steps | MonitorVerdict {
    const why = this.#collect();
    if (why !== undefined) return inapplicable(why);
    const nodes = new Map<number, Node>();
    for (const read of this.#reads) {
      const result = this.#calls.columns.result[read];
      const node = nodes.get(result) ?? this.#nodeOf(this.#calls.values.at(result), read);
      if ('valid' in node) return node;
      nodes.set(result, node);
      this.#found.push(node);
    }
    return this.#steps();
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
    this.#changes.push(piece);
  }

  #newNode(text: Json, after: Node | undefined): Node {
    return { value: this.#texts.push(text) - 1, text, after };
  }

  /** Splits the text into pieces, and records the place of each. */
  #nodeOf(text: Json, read: number): Node | MonitorVerdict {
    if (typeof text !== 'string' || text === '')
      return text === this.#root.text ? this.#root : fromNowhere(text, read);
    let node = this.#latest;
    while (node !== undefined && !text.startsWith(textOf(node))) node = node.after;
    for (let at = textOf(node).length; at < text.length; at = textOf(node).length) {
      const next =
        at === 0
          ? this.#begin(text, read)
          : this.#placeOnly(this.#fitting(this.#appends, text, at), node, text, read);
      if ('valid' in next) return next;
      node = next;
    }
    this.#latest = node;
    return node ?? this.#root;
  }

  /** The first piece of the text: a put, an append to an empty text, or the initial text. */
  #begin(text: string, read: number): Node | MonitorVerdict {
    const initial = this.#root.text;
    const fits = this.#fitting(this.#puts, text, 0);
    if (initial !== null && initial !== '') {
      if (!text.startsWith(textOf(this.#root))) return this.#placeOnly(fits, undefined, text, read);
      return fits.length === 0 ? this.#root : ambiguous(text);
    }
    const appended = this.#fitting(this.#appends, text, 0);
    if (fits.length === 0) return this.#placeOnly(appended, this.#root, text, read);
    const first = appended.some(({ call }) => this.#mayBeFirst(call));
    return first ? ambiguous(text) : this.#placeOnly(fits, undefined, text, read);
  }

  /** Whether no put or append certainly precedes the append. A text never becomes empty again. */
  #mayBeFirst(append: number): boolean {
    const { invoked, returned } = this.#calls.columns;
    return this.#changes.every(({ call }) => returned[call] > invoked[append]);
  }

  /** The pieces that match the text at this offset. */
  #fitting(pieces: ReadonlyMap<string, Piece>, text: string, at: number): Piece[] {
    const fits: Piece[] = [];
    for (const length of this.#lengths) {
      const piece = pieces.get(text.slice(at, at + length));
      if (piece?.text.length === length) fits.push(piece);
    }
    return fits;
  }

  /** Records the place of the piece, if exactly one matches. */
  #placeOnly(
    [piece, other]: readonly (Piece | undefined)[],
    after: Node | undefined,
    text: string,
    read: number,
  ): Node | MonitorVerdict {
    if (piece === undefined) return fromNowhere(text, read);
    return other === undefined ? this.#place(piece, after, read) : ambiguous(text);
  }

  /** A read shows the piece after the text `after`. It is a contradiction if another read shows it elsewhere. */
  #place(piece: Piece, after: Node | undefined, read: number): Node | MonitorVerdict {
    const { text, call, repeated, shown } = piece;
    if (repeated) return inapplicable(`the substring ${show(text)} comes from more than one call`);
    if (shown === undefined) {
      piece.shown = { node: this.#newNode(textOf(after) + text, after), read };
      return piece.shown.node;
    }
    if (shown.node.after === after) return shown.node;
    const did = piece.appended ? 'appended' : 'put';
    const reason = `the substring ${show(text)} was ${did} once, but reads show it in two places`;
    return invalid([call, shown.read, read], reason);
  }

  #steps(): Steps {
    const role = new Uint8Array(this.#calls.length);
    const value = new Int32Array(this.#calls.length);
    const next = new Int32Array(this.#calls.length);
    this.#reads.forEach((read, place) => {
      role[read] = OBSERVE;
      value[read] = this.#found[place].value;
    });
    for (const { call, text, shown } of this.#changes) {
      const node = shown?.node ?? this.#newNode(text, undefined);
      const { after } = node;
      role[call] = after === undefined ? SET : SWAP;
      value[call] = (after ?? node).value;
      next[call] = node.value;
    }
    return {
      calls: this.#calls,
      role,
      value,
      next,
      values: this.#texts.length,
      hasSwaps: role.includes(SWAP),
      misses: [],
      swapName: 'append',
      readsShowSwaps: true,
      valueAt: (number) => this.#texts[number] ?? null,
    };
  }
}

/** The text of a node. Nil and a missing node count as empty. */
function textOf(node: Node | undefined): string {
  return typeof node?.text === 'string' ? node.text : '';
}

function fromNowhere(text: Json, read: number): MonitorVerdict {
  return invalid([read], `${show(text)} was read, which no operations can have produced`);
}

function ambiguous(text: string): MonitorVerdict {
  return inapplicable(`the string ${show(text)} may have been produced in several ways`);
}
