/**
 * What a recorded fault did, and when. Unfinished runs and users' own families may record no effect, or only a part of
 * it. The rest is then parsed from the fault's words.
 */
import type { FaultEffect } from '../cluster/fault.ts';
import type { FaultRecord } from './results.ts';

type Described = Pick<FaultRecord, 'effect' | 'description' | 'nodes' | 'sides'>;

const SPLIT = /(?:^|, )([\w.\- |]+) cut both ways/;
const STOPS = /killed|paused|without power|out of memory|restarted|\bdies?\b/;
const STATE = /^(killed|paused|without power|out of memory|slow by|busy for)[^;]*$/;
const STOPPED_BY = [
  ['kill', /^killed$/],
  ['pause', /^paused/],
  ['power loss', /^without power$/],
] as const;

/**
 * The fault with the times at which it held, for showing it. Its `start` and `end` include the injection and the
 * healing, during which nodes may respond as usual. Those times still decide whether it can have caused a problem.
 */
export function narrowToHeld({ heldFrom = 0, heldUntil, ...fault }: FaultRecord): FaultRecord {
  // A change of members has several steps, and the first may be a kill.
  const start = fault.family === 'membership' ? fault.start : Math.max(fault.start, heldFrom);
  return { ...fault, start, ...(heldUntil !== undefined && { end: Math.max(start, heldUntil) }) };
}

/** The time from the restart of a fault's killed nodes until they listened. Undefined for any other fault. */
export function findRestart(fault: FaultRecord): { readonly from: number; readonly to: number } | undefined {
  const { confirmed, end, heldUntil = end } = fault;
  const { by = 'pause' } = readEffect(fault);
  if (by === 'pause' || !confirmed || end === undefined || heldUntil === undefined) return undefined;
  return { from: heldUntil, to: end };
}

export function readEffect(fault: Described): FaultEffect {
  const effect = fault.effect ?? parseDescription(fault);
  const by = effect.by ?? STOPPED_BY.find(([, words]) => words.test(effect.state ?? ''))?.[0];
  return by === undefined ? effect : { ...effect, by };
}

function parseDescription({ description, nodes, sides }: Described): FaultEffect {
  const names = `${nodes.join(' ')} `;
  const state = description.startsWith(names) ? STATE.exec(description.slice(names.length))?.[0] : undefined;
  const groups =
    sides ??
    SPLIT.exec(description)?.[1]
      .split(' | ')
      .map((side) => side.split(' '));
  const links = description.split(' ');
  return {
    ...(STOPS.test(description) && { stops: true }),
    ...(state !== undefined && { state }),
    ...(groups !== undefined && { sides: groups }),
    ...(groups !== undefined && description.endsWith(' again and again') && { flaps: true }),
    ...(links.every((link) => /[↮↛]/.test(link)) && { links }),
  };
}

/**
 * The deaths that a crash point has caused: `n2 died just after it sent vote-reply`. Its description is only its plan,
 * and the record has them only in words.
 */
export function listDeaths(fault: FaultRecord): string[] {
  const { family, confirmed, description, evidence, nodes } = fault;
  const isChain = family === 'power' && readEffect(fault).by === undefined;
  if (!(family === 'crash-point' || isChain) || !confirmed) return [];
  // A fault at marked points is confirmed only if each of its nodes has died there.
  if (description.includes(' to die at '))
    return description.replaceAll(' to die at ', ' died at ').split(', ');
  const deaths = evidence
    .split('; ')
    .filter((clause) => nodes.some((node) => clause.startsWith(`${node} died `)));
  // The evidence has these words also for a node that dies seconds later.
  return deaths.map((clause) => clause.replace(/ with it$/, ' too'));
}

/** `kill:all`, as `--nemesis`, known failures and the checkers' sentences spell it. */
export const nameFault = ({ family, kind }: Pick<FaultRecord, 'family' | 'kind'>): string =>
  `${family}:${kind}`;

/** A fault as a shrunk repro lists it. The label is all that the file has about the faults that occurred. */
export const labelFault = (family: string, description: string): string => `${family}: ${description}`;
export const familyInLabel = (label: string): string => label.split(/[: ]/, 1)[0];
