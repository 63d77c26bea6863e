/** Counts, lists and spans of time in words. Browser scripts use this file too, so it must not depend on Node. */

export function capitalized(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

const TIME_UNITS = [
  [1, 'ns'],
  [1e3, 'µs'],
  [1e6, 'ms'],
  [1e9, 's'],
] as const;

/** A length of time, in a unit that never rounds it to 0: `40 µs`, `6.2 ms`, `310 ms`, `1.6 s`. */
export function spanWords(nanos: number): string {
  const [size, unit] = TIME_UNITS.findLast(([unitNanos]) => nanos >= unitNanos) ?? TIME_UNITS[0];
  const amount = nanos / size;
  return `${Number(amount.toFixed(amount < 10 ? 1 : 0))} ${unit}`;
}

/** `n1`, `n1 and n2`, `n1, n2 and n3`. */
export function formatList(items: readonly string[], conjunction: 'and' | 'or' = 'and'): string {
  return items.length < 2
    ? items.join('')
    : `${items.slice(0, -1).join(', ')} ${conjunction} ${items[items.length - 1]}`;
}

/** `a, b, c and 7 more`. Repeated items count once. */
export function listFew(items: readonly string[], most = 3): string {
  const distinct = [...new Set(items)];
  const more = distinct.length - most;
  return formatList(more > 0 ? [...distinct.slice(0, most), `${more} more`] : distinct);
}

/** A number with its noun: `1 node`, `5,000 operations`. */
export function plural(count: number, noun: string, nouns = `${noun}s`): string {
  return `${formatCount(count)} ${count === 1 ? noun : nouns}`;
}

/** `5,000`. */
export function formatCount(count: number): string {
  // The first use of a locale takes 15 ms and several megabytes.
  return Number.isSafeInteger(count)
    ? String(count).replace(/\B(?=(\d{3})+$)/g, ',')
    : count.toLocaleString('en-US');
}

/** Aligns the cells in indented columns. The first row must have all columns. */
export function formatTable(...rows: readonly string[][]): string[] {
  const widths = (rows.at(0) ?? []).map((_, column) =>
    Math.max(...rows.map((cells) => cells.at(column)?.length ?? 0)),
  );
  return rows.map((cells) =>
    `  ${cells.map((cell, column) => cell.padEnd(widths[column])).join('  ')}`.trimEnd(),
  );
}

/**
 * Escapes control characters, and those that change the direction of writing. Text from a node or from a user's file
 * must neither steer the terminal nor reverse the words around it.
 */
export function printable(text: string): string {
  return text.replaceAll(/[\p{Cc}\p{Bidi_Control}]/gu, (control) => {
    const code = control.charCodeAt(0).toString(16);
    return code.length > 2 ? `\\u${code.padStart(4, '0')}` : `\\x${code.padStart(2, '0')}`;
  });
}

/** Like `printableLines`, but no later line begins at the margin, where it could pass for a verdict. */
export function printableIndented(text: string): string {
  return printableLines(text).replaceAll(/\n(?=\S)/g, '\n  ');
}

/** Like `printable`, but line breaks and tabs stay. */
export function printableLines(text: string): string {
  return text.replaceAll(/(?![\t\n]|\r\n)[\p{Cc}\p{Bidi_Control}]/gu, printable);
}
