/** Text in Markdown. Text from a target is escaped, so it can make no link, image or heading. */
import { printable } from '../harness/base/words.ts';
import { cut } from './words.ts';

export const ROWS_MAX = 8;
/** Length limit for each escaped text, because CI servers refuse a summary of more than a megabyte. */
export const TEXT_MAX = 1000;

export function paragraph(label: string, sentences: readonly string[]): string {
  return sentences.length === 0 ? '' : `**${label}:** ${sentences.map(escaped).join(' ')}`;
}

/** The text on one line, with no character left that Markdown gives a meaning. */
export function escaped(text: string): string {
  return cut(printable(text.replaceAll(/[\s\p{Cc}]+/gu, ' ').trim()), TEXT_MAX)
    .replaceAll(/[\\`*_[\]<>|~&#$]|^[-+=]|(?<=^\d+)[.)](?= )/g, '\\$&')
    // Addresses and mentions become links even when they are escaped. A word joiner keeps them text.
    .replaceAll(/@|:(?=\/\/)|www(?=\.)/gi, '$&\u2060');
}
