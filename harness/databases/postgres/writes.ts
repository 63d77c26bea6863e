/**
 * Whether PostgreSQL has committed a change. The command tags of its replies prove that for plain writes. But
 * `WITH … INSERT` and a function's call get the tag of a read, and the tags of CALL and DO say nothing. Those are in
 * doubt.
 */
import type { SqlToken } from '../../base/sql.ts';
import type { Effect, Effects, GetEffects } from '../framing.ts';

const WRITES = /^(?:INSERT \d+|UPDATE|DELETE|MERGE) [1-9]/;
/** Outcomes after which only the statement's text can tell of a write. Those in lower case are the framing's own. */
const PLAIN = [
  /^(?:SELECT|INSERT|UPDATE|DELETE|MERGE|FETCH|MOVE|DECLARE|CLOSE|EXPLAIN|SHOW|(?:RE)?SET|(?:UN)?LISTEN|[a-z])/,
  /^(?:LOCK|BEGIN|START|COMMIT|ROLLBACK|SAVEPOINT|RELEASE|PREPARE$|DEALLOCATE|DISCARD)/,
];
/** These can commit on their own, and then fail. */
const PROCEDURAL = /^(?:call|do)(?: |$)/;
/** At the beginning of a statement, these get a tag that counts their rows. */
const COUNTED = /^(?:insert|update|delete|merge)$/;
const CHANGING = /^(?:insert|update|delete|merge|into|create|execute|copy)$/;
/** After these, UPDATE is a lock or a part of an INSERT. */
const BEFORE_OTHER_UPDATE = /^(?:for|key|do)$/;
/** Stands in for the server's list of keywords. */
const BEFORE_BRACKET = /^(?:select|from|join|on|where|and|or|not|in|any|exists|as|values|conflict)$/;

/** What the text of a statement says about writes that its tags may not show. */
export interface Suspects {
  /** Such as `insert charge`. */
  readonly clauses: readonly string[];
  readonly functions: readonly string[];
}

/**
 * Suspects decide which replies a fault loses, so stored repros depend on each of them. That is why they are not taken
 * from the statement's reading, which is more exact.
 */
export function findSuspects(tokens: readonly SqlToken[], isCut: boolean): Suspects {
  const words = tokens.map(({ text, word }) => word ?? (text.length === 1 ? text : ''));
  const clauses = isCut ? ['a long statement'] : [];
  const functions: string[] = [];
  for (const [at, word] of words.entries()) {
    const before = at === 0 ? ';' : words[at - 1];
    const after = words.slice(at + 1, at + 5).filter((next) => /^\w/.test(next));
    const hasOwnTag = before === ';' && COUNTED.test(word);
    const isPart = word === 'into' ? /^(?:insert|merge)$/.test(before) : BEFORE_OTHER_UPDATE.test(before);
    if (PROCEDURAL.test(word) ? before === ';' : CHANGING.test(word) && !hasOwnTag && !isPart)
      clauses.push([word, ...after.slice(0, 2)].join(' '));
    else if (words[at + 1] === '(' && /^[\p{L}_]/u.test(word) && !/^(?:into|as)$/.test(before))
      functions.push(word);
  }
  return { clauses, functions };
}

/** Follows the transactions of one connection. */
export class PostgresWrites {
  readonly #getEffects: GetEffects;
  /** Of the open transaction. */
  #hasWritten = false;
  readonly #doubts = new Set<string>();

  constructor(getEffects: GetEffects) {
    this.#getEffects = getEffects;
  }

  /** Call whenever the server is ready again, with all that it has run since it last was. */
  judge(suspects: readonly Suspects[], outcomes: readonly string[], isInside: boolean): Effect {
    const effects = this.#getEffects();
    const doubts = [
      ...suspects.flatMap(({ clauses }) => clauses),
      ...suspects.flatMap(({ functions }) => functions.filter((name) => mayWrite(name, effects))),
      ...outcomes
        .filter((tag) => !PLAIN.some((pattern) => pattern.test(tag)))
        .map((tag) => tag.split(' ', 1)[0]),
    ];
    for (const doubt of doubts) this.#doubts.add(doubt);
    this.#hasWritten ||= outcomes.some((tag) => WRITES.test(tag));
    const hasCommit = outcomes.some((tag) => tag.startsWith('COMMIT'));
    if (isInside && !hasCommit) return { isCommit: false };

    const isUndone = /^(?:error|ROLLBACK)/.test(outcomes.at(-1) ?? '');
    // Without a catalog, every COMMIT counts, as it did for the faults of older repros.
    const isCommit = !isInside && !isUndone && (this.#hasWritten || (hasCommit && effects === undefined));
    const mayHaveCommitted = !isUndone || hasCommit || doubts.some((doubt) => PROCEDURAL.test(doubt));
    const doubt = [...(this.#hasWritten ? ['a write'] : []), ...this.#doubts].sort().join(', ');
    this.#doubts.clear();
    // What follows a COMMIT in the same text belongs to the next transaction.
    this.#hasWritten =
      isInside && outcomes.slice(outcomes.lastIndexOf('COMMIT') + 1).some((tag) => WRITES.test(tag));
    if (isCommit || !mayHaveCommitted) return { isCommit };
    // A view or a trigger can hide a write, so even a transaction of reads gets a turn.
    return { isCommit, doubt: doubt || (hasCommit ? 'COMMIT' : undefined) };
  }
}

function mayWrite(name: string, effects: Effects | undefined): boolean {
  return effects === undefined ? !BEFORE_BRACKET.test(name) : effects.get(name) !== 'read';
}
