/**
 * The sequences of one database. An undo puts them back, so that the application sees the ids that it would see without
 * splitbrain. One that counts in larger steps is never put back, because an application may keep the values between two
 * steps in memory, as Hibernate does, and would then hand them out twice.
 */
import type { IdRange } from '../../change.ts';
import { TIMESCALE_SCHEMAS } from './timescale.ts';

const PERMANENT_SEQUENCES = `pg_sequence JOIN pg_class c ON c.oid = seqrelid AND relpersistence <> 't'
  AND relnamespace::regnamespace::text !~ '${TIMESCALE_SCHEMAS}'`;

/** Part of each round trip. The value is empty until the first use. */
export const LAST_VALUES = `SELECT 'sequence', seqrelid, concat(pg_sequence_last_value(seqrelid)), NULL, NULL
  FROM ${PERMANENT_SEQUENCES}`;

export const INSTALL_SEQUENCES = `
  CREATE FUNCTION _splitbrain.list_sequences() RETURNS TABLE (id oid, name text, step bigint, least_value bigint,
    greatest_value bigint, value bigint, is_used boolean) LANGUAGE plpgsql AS $$ DECLARE cache bigint; BEGIN
    FOR id, name, step, least_value, greatest_value, cache IN
      SELECT seqrelid, seqrelid::regclass, seqincrement, seqmin, seqmax, seqcache FROM ${PERMANENT_SEQUENCES} ORDER BY 1
    LOOP
      -- The values that a session has cached would come a second time after an undo.
      IF cache > 1 THEN EXECUTE format('ALTER SEQUENCE %s CACHE 1', name); END IF;
      value := pg_sequence_last_value(id);
      is_used := value IS NOT NULL;
      IF NOT is_used THEN EXECUTE 'SELECT last_value FROM ' || name INTO value; END IF;
      RETURN NEXT;
    END LOOP;
  END $$;

  -- A sequence that background work is using waits for the next undo: that work's row would meet its own id again.
  CREATE FUNCTION _splitbrain.set_sequences(ids oid[], seen bigint[], goals bigint[], are_used boolean[])
    RETURNS void LANGUAGE plpgsql AS $$ DECLARE busy oid[]; BEGIN
    busy := ARRAY(SELECT relation FROM pg_locks WHERE relation = ANY (ids) AND pid <> pg_backend_pid()
      AND database = (SELECT oid FROM pg_database WHERE datname = current_database()));
    busy := busy || ARRAY(SELECT objid FROM _splitbrain.queue JOIN pg_depend ON classid = 'pg_class'::regclass
      AND objid = ANY (ids) AND refobjid = ANY (ARRAY[relation, pg_partition_root(relation)]::oid[]
        || ARRAY(SELECT inhparent FROM pg_inherits WHERE inhrelid = relation)) WHERE kind = 'added');
    PERFORM setval(id, goal, is_used) FROM unnest(ids, seen, goals, are_used) s (id, last, goal, is_used)
      WHERE id <> ALL (busy) AND pg_sequence_last_value(id) IS NOT DISTINCT FROM last;
  END $$;`;

export const LIST_SEQUENCES = `
  SELECT * FROM _splitbrain.list_sequences() s (oid, name, step, min, max, value, "isUsed")`;

/** A sequence as it was at a position. */
export interface Sequence {
  readonly oid: number;
  readonly name: string;
  readonly step: bigint;
  readonly min: bigint;
  readonly max: bigint;
  /** The last value if it is used, and otherwise the next. */
  readonly value: bigint;
  readonly isUsed: boolean;
}

/** By oid. Null for a sequence that is not used. */
export type LastValues = ReadonlyMap<number, bigint | null>;
export type Range = Omit<IdRange, 'service'>;

/** The statement that puts back the sequences that have moved. It is empty if none has. */
export function writeRestore(marked: readonly Sequence[], lastValues: LastValues): string {
  const moved = marked.filter((sequence) => {
    const last = lastValues.get(sequence.oid);
    if (last === undefined || last === (sequence.isUsed ? sequence.value : null)) return false;
    // After RESTART IDENTITY, even a sequence with blocks would repeat the ids of the rows that come back.
    return !allocatesBlocks(sequence) || last === null || isAhead(sequence, sequence.value, last);
  });
  return writeSet(moved, lastValues);
}

/** The statement that moves the sequences past the ranges. It skips a sequence that would then run out of values. */
export function writeSkip(
  marked: readonly Sequence[],
  lastValues: LastValues,
  findRanges: (sequence: string) => Range[],
): string {
  const goals = marked.flatMap((sequence) => {
    const ranges = findRanges(sequence.name);
    const last = lastValues.get(sequence.oid);
    if (ranges.length === 0 || last === undefined || allocatesBlocks(sequence)) return [];
    const lowest = BigInt(Math.min(...ranges.map((range) => range.first)));
    const highest = BigInt(Math.max(...ranges.map((range) => range.last)));
    const value = sequence.step > 0 ? highest : lowest;
    const end = value + sequence.step * (highest - lowest + 1n);
    const hasRoom = [value, end].every((limit) => limit >= sequence.min && limit <= sequence.max);
    const isNeeded = isAhead(sequence, value, last ?? sequence.value - sequence.step);
    return hasRoom && isNeeded ? { ...sequence, value, isUsed: true } : [];
  });
  return writeSet(goals, lastValues);
}

export function listRanges(marked: readonly Sequence[], lastValues: LastValues): Range[] {
  return marked.flatMap((sequence) => {
    const span = findSpan(sequence, lastValues.get(sequence.oid) ?? null).map(Number);
    if (span.length === 0) return [];
    return { sequence: sequence.name, first: Math.min(...span), last: Math.max(...span) };
  });
}

/** The first and the last value that the sequence has handed out since its mark. Empty if there are none. */
function findSpan(sequence: Sequence, last: bigint | null): [from: bigint, to: bigint] | [] {
  const { step, min, max, value, isUsed } = sequence;
  if (last === null) return [];
  if (allocatesBlocks(sequence)) {
    // An ORM may take a value as the start or the end of its block, and may still be using the block of the mark.
    const rest = step - (step > 0 ? 1n : -1n);
    return [isUsed ? value - rest : value, last + rest];
  }
  if (isUsed && last === value) return [];
  const next = isUsed ? value + step : value;
  if (!isAhead(sequence, next, last)) return [next, last];
  // It has begun again, by CYCLE or RESTART.
  return [step > 0 ? min : max, last];
}

function writeSet(goals: readonly Sequence[], lastValues: LastValues): string {
  if (goals.length === 0) return '';
  const lists = [
    goals.map(({ oid }) => oid),
    goals.map(({ oid }) => lastValues.get(oid) ?? 'NULL'),
    goals.map(({ value }) => value),
    goals.map(({ isUsed }) => isUsed),
  ];
  return `SELECT _splitbrain.set_sequences(${lists.map((list) => `'{${list.join()}}'`).join()})`;
}

const allocatesBlocks = ({ step }: Sequence): boolean => step > 1 || step < -1;
/** Whether the sequence, in its direction, reaches `value` after `other`. */
const isAhead = ({ step }: Sequence, value: bigint, other: bigint): boolean => (value - other) * step > 0;
