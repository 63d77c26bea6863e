/** Makes the text of the generated pages look like that of the written ones. */

export const COLUMNS = 120;

/** Converts a help text, such as `kills nodes; restarts them`. */
export function toSentences(text: string): string {
  const capitalise = (part: string): string => part.replace(/^\w/, (letter) => letter.toUpperCase());
  const parts = text.replace(/\.$/, '').split(/; (?![^(]*\))/);
  return `${parts.map(capitalise).join('. ')}.`;
}

/** Breaks one paragraph into lines, never inside a code span. All lines but the first begin with `indent`. */
export function wrap(text: string, indent = ''): string {
  const lines: string[] = [];
  for (const word of text.match(/(?:`[^`]*`|\S)+/g) ?? []) {
    const last = lines.at(-1);
    if (last === undefined) lines.push(word);
    else if (last.length + 1 + word.length > COLUMNS) lines.push(indent + word);
    else lines[lines.length - 1] = `${last} ${word}`;
  }
  return lines.join('\n');
}
