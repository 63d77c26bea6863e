/**
 * The times on which three-phase commit depends. A process that is silent for `PATIENCE_MS` counts as crashed, so the
 * others must never be silent for as long: `PATIENCE_MS` is longer than the wait for votes and the wait for answers
 * together.
 */

export const ANSWER_MS = 500;

/** How long a participant waits for news of a transaction before it acts. */
export const PATIENCE_MS = 1500;

/** Each participant waits this much longer than the one before it, so that they do not all act at once. */
export const STAGGER_MS = 200;

/** Time for the synced writes of one round, on a slow disk. */
const WRITES_MS = 500;

/**
 * The longest time from a vote to its decision, if no participant crashes. The coordinator's last message comes after
 * one wait for answers. Then the last participant times out, and waits for answers itself.
 */
export const roundMs = (participants: number): number =>
  ANSWER_MS + PATIENCE_MS + STAGGER_MS * participants + ANSWER_MS + WRITES_MS;
