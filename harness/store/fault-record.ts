/**
 * Reads from a fault's record what the fault did, and when. Some facts are stored only as text for people, and stored
 * runs are never rewritten, so this file parses that text. Each pattern has an example of what it matches.
 */
import { defined } from '../base/json.ts';
import type { FaultEffect } from '../cluster/fault.ts';
import type { FaultRecord } from './results.ts';

type DescribedFault = Pick<FaultRecord, 'effect' | 'description' | 'nodes' | 'sides'>;

/** Captures the sides in `n1 n2 | n3 cut both ways`. */
const PARTITION = /(?:^|, )([\w.\- |]+) cut both ways/;
/** Matches a cut link: `n1↛n2` for one direction, or `n2↮n3` for both. */
const CUT_LINK = /[↮↛]/;
/** Matches a description such as `n1 killed`, in which some nodes stop running. */
const STOPS_NODES = /killed|paused|without power|out of memory|restarted|\bdies?\b/;
/** Matches the nodes' state in the words that follow their names, as in `n1 n2 paused`. */
const NODE_STATE = /^(killed|paused|without power|out of memory|slow by|busy for)[^;]*$/;

/**
 * The fault with only the period in which it had its full effect, for display. The original `start` and `end` include
 * the injection and the healing, and they decide whether the fault can have caused a problem.
 */
export function narrowToHeld({ heldFrom = 0, heldUntil, ...fault }: FaultRecord): FaultRecord {
  // A change of members keeps its start, because the first of its steps may already kill a node.
  const start = fault.family === 'membership' ? fault.start : Math.max(fault.start, heldFrom);
  return heldUntil === undefined ? { ...fault, start } : { ...fault, start, end: Math.max(start, heldUntil) };
}

/** The time from the restart of a fault's killed nodes until they listened. Undefined for any other fault. */
export function findRestart(fault: FaultRecord): { readonly from: number; readonly to: number } | undefined {
  const { by } = readEffect(fault);
  const hasKilled = fault.confirmed && (by === 'kill' || by === 'power loss');
  if (!hasKilled || fault.end === undefined) return undefined;
  // Healing such a fault means restarting its nodes.
  return { from: fault.heldUntil ?? fault.end, to: fault.end };
}

/** Unfinished runs and users' own families may record no `effect`, or only a part. The rest is inferred from text. */
export function readEffect(fault: DescribedFault): FaultEffect {
  const effect = fault.effect ?? parseDescription(fault);
  const by = effect.by ?? inferCauseOfStop(effect.state);
  return by === undefined ? effect : { ...effect, by };
}

function inferCauseOfStop(state: string | undefined): FaultEffect['by'] {
  if (state === 'killed') return 'kill';
  if (state === 'without power') return 'power loss';
  return state?.startsWith('paused') ? 'pause' : undefined;
}

function parseDescription({ description, nodes, sides: recordedSides }: DescribedFault): FaultEffect {
  const names = `${nodes.join(' ')} `;
  const afterNames = description.startsWith(names) ? description.slice(names.length) : '';
  const sidesInText = PARTITION.exec(description)?.[1].split(' | ');
  const sides = recordedSides ?? sidesInText?.map((side) => side.split(' '));
  const flaps = sides !== undefined && description.endsWith(' again and again');
  const words = description.split(' ');
  return defined({
    stops: STOPS_NODES.test(description) ? true : undefined,
    state: NODE_STATE.exec(afterNames)?.[0],
    sides,
    flaps: flaps ? true : undefined,
    links: words.every((word) => CUT_LINK.test(word)) ? words : undefined,
  });
}

/** The deaths that a crash point has caused, each as a clause: `n2 died just after it sent vote-reply`. */
export function listDeaths(fault: FaultRecord): string[] {
  const { confirmed, description, evidence, nodes } = fault;
  if (!confirmed || !isAtCrashPoint(fault)) return [];
  // A fault at points that the program has marked reads `n1 to die at commit, n2 to die at vote`. It is confirmed only
  // if each node has died at its point, so its description lists the deaths.
  if (description.includes(' to die at '))
    return description.replaceAll(' to die at ', ' died at ').split(', ');
  // Any other fault has them in its evidence: `n2 died just after it sent vote-reply; n3 died with it`.
  const isDeath = (clause: string): boolean => nodes.some((node) => clause.startsWith(`${node} died `));
  const deaths = evidence.split('; ').filter(isDeath);
  // "With it" suggests the same moment, but the second node may have died seconds later.
  return deaths.map((clause) => clause.replace(/ with it$/, ' too'));
}

/** A plain power loss has the effect `by: 'power loss'`. A power loss at a crash point has no `by`. */
function isAtCrashPoint(fault: FaultRecord): boolean {
  return fault.family === 'crash-point' || (fault.family === 'power' && readEffect(fault).by === undefined);
}

/** `kill:all`, as `--nemesis`, known failures and the checkers' sentences spell it. */
export const nameFault = ({ family, kind }: Pick<FaultRecord, 'family' | 'kind'>): string =>
  `${family}:${kind}`;

/** How a shrunk repro lists a fault that occurred: `kill: n1 killed`. `familyInLabel` reads the family back. */
export const labelFault = (family: string, description: string): string => `${family}: ${description}`;
export const familyInLabel = (label: string): string => label.split(/[: ]/, 1)[0];
