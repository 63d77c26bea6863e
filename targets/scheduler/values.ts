/** Inputs, effects and errors go into the log of every node. So they must be JSON, and small. */

/** Characters of a value as JSON. */
const LENGTH_MAX = 16_384;
/** Comparing and copying values is recursive. This limit also finds cycles. */
const DEPTH_MAX = 64;

/** Why a value cannot be stored, such as "a bigint"; undefined if it can. */
export function flawOf(value: unknown): string | undefined {
  const flaw = foreignPart(value, 0);
  if (flaw !== undefined) return flaw;
  return JSON.stringify(value).length > LENGTH_MAX ? `more than ${LENGTH_MAX} characters` : undefined;
}

function foreignPart(value: unknown, depth: number): string | undefined {
  if (value === null || typeof value === 'string' || typeof value === 'boolean') return undefined;
  if (typeof value === 'number') return Number.isFinite(value) ? undefined : String(value);
  if (typeof value !== 'object') return value === undefined ? 'undefined' : `a ${typeof value}`;
  if (depth === DEPTH_MAX) return `more than ${DEPTH_MAX} levels`;
  const isPlain =
    Array.isArray(value) || (Object.getPrototypeOf(value) ?? Object.prototype) === Object.prototype;
  if (!isPlain) return `an instance of ${value.constructor.name}`;
  for (const [name, part] of Object.entries(value)) {
    const flaw = foreignPart(part, depth + 1);
    if (flaw !== undefined) return depth === 0 ? `${flaw} in ${JSON.stringify(name)}` : flaw;
  }
  return undefined;
}

export function shortened(text: string, length: number): string {
  return text.length > length ? `${text.slice(0, length)}…` : text;
}
