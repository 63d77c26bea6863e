/**
 * Reads from a fault's record what the fault did, and when. Unfinished runs and users' own families may record no
 * `effect`, or only a part of it. The rest is then parsed from the fault's description.
 */
import type { FaultEffect } from '../cluster/fault.ts';
import type { FaultRecord } from './results.ts';

type Described = Pick<FaultRecord, 'effect' | 'description' | 'nodes' | 'sides'>;

/** Captures the sides in `n1 n2 | n3 cut both ways`. */
const PARTITION = /(?:^|, )([\w.\- |]+) cut both ways/;
const STOPS_NODES = /killed|paused|without power|out of memory|restarted|\bdies?\b/;
/** Matches the nodes' state in the words that follow their names, as in `n1 n2 paused`. */
const NODE_STATE = /^(killed|paused|without power|out of memory|slow by|busy for)[^;]*$/;
const STOPPED_BY = [
  ['kill', /^killed$/],
  ['pause', /^paused/],
  ['power loss', /^without power$/],
] as const;

/**
 * The fault with only the period in which it had its full effect, for display. The original `start` and `end` include
 * the injection and the healing, and they decide whether the fault can have caused a problem.
 */
export function narrowToHeld({ heldFrom = 0, heldUntil, ...fault }: FaultRecord): FaultRecord {
  // A change of members has several steps, and the first may be a kill.
  const start = fault.family === 'membership' ? fault.start : Math.max(fault.start, heldFrom);
  return { ...fault, start, ...(heldUntil !== undefined && { end: Math.max(start, heldUntil) }) };
}

/** The time from the restart of a fault's killed nodes until they listened. Undefined for any other fault. */
export function findRestart(fault: FaultRecord): { readonly from: number; readonly to: number } | undefined {
  const { confirmed, end, heldUntil = end } = fault;
  const { by } = readEffect(fault);
  const hasKilled = by !== undefined && by !== 'pause';
  if (!hasKilled || !confirmed || end === undefined || heldUntil === undefined) return undefined;
  return { from: heldUntil, to: end };
}

export function readEffect(fault: Described): FaultEffect {
  const effect = fault.effect ?? parseDescription(fault);
  const by = effect.by ?? STOPPED_BY.find(([, words]) => words.test(effect.state ?? ''))?.[0];
  return by === undefined ? effect : { ...effect, by };
}

function parseDescription({ description, nodes, sides }: Described): FaultEffect {
  const names = `${nodes.join(' ')} `;
  const state = description.startsWith(names)
    ? NODE_STATE.exec(description.slice(names.length))?.[0]
    : undefined;
  const sidesInText = PARTITION.exec(description)?.[1].split(' | ');
  const groups = sides ?? sidesInText?.map((side) => side.split(' '));
  // A fault of single links is described by only those links, such as `n1↛n2 n2↮n3`.
  const links = description.split(' ');
  return {
    ...(STOPS_NODES.test(description) && { stops: true }),
    ...(state !== undefined && { state }),
    ...(groups !== undefined && { sides: groups }),
    ...(groups !== undefined && description.endsWith(' again and again') && { flaps: true }),
    ...(links.every((link) => /[↮↛]/.test(link)) && { links }),
  };
}

/**
 * The deaths that a crash point has caused: `n2 died just after it sent vote-reply`. The record has them only as text:
 * in its evidence or, for a fault at named points, in its description.
 */
export function listDeaths(fault: FaultRecord): string[] {
  const { family, confirmed, description, evidence, nodes } = fault;
  const isPowerLossAtCrashPoint = family === 'power' && readEffect(fault).by === undefined;
  if (!confirmed || (family !== 'crash-point' && !isPowerLossAtCrashPoint)) return [];
  // A fault at marked points is confirmed only if each of its nodes has died there.
  if (description.includes(' to die at '))
    return description.replaceAll(' to die at ', ' died at ').split(', ');
  const deaths = evidence
    .split('; ')
    .filter((clause) => nodes.some((node) => clause.startsWith(`${node} died `)));
  // The evidence says "died with it" also of a node that died seconds later, which would mislead here.
  return deaths.map((clause) => clause.replace(/ with it$/, ' too'));
}

/** `kill:all`, as `--nemesis`, known failures and the checkers' sentences spell it. */
export const nameFault = ({ family, kind }: Pick<FaultRecord, 'family' | 'kind'>): string =>
  `${family}:${kind}`;

/** A fault as a shrunk repro lists it. The label is all that the file has about the faults that occurred. */
export const labelFault = (family: string, description: string): string => `${family}: ${description}`;
export const familyInLabel = (label: string): string => label.split(/[: ]/, 1)[0];
