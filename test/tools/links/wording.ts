/** Keeps the manual to one word for one thing: the word that programmers use and search for. */
import type { Page } from './page.ts';

/** Patterns to avoid, by the words to write instead. */
const REPLACED = {
  fix: 'mend(?:s|ed|ing)?',
  'bug or mutant': 'mistakes?',
  'external system': 'outside systems?',
  response: 'answer(?:s|ed|ing)?',
  inject: 'strikes?|striking|struck',
  'pick at random': 'draw(?:s|n|ing)?|drew',
  claim: 'promis(?:es?|ed|ing)',
  unknown: 'undecided|not judged|no verdict',
  'CPU time': 'processor time',
  Docker: '(?:the|an|Docker) engine',
  // The glossary gives "turn" and "lead" one meaning each.
  'enable, disable or convert':
    'turn(?:s|ed|ing)? (?:\\S+ ){0,3}?(?:on|off|into)(?<!(?:in|take|takes) turns? .*)',
  'redirect, point to or cause': '(?:leads?|led) (?:\\S+ ){0,2}?(?:to|there)',
};

/** Code is exempt, because identifiers keep their spelling. Write JavaScript's `Promise` as code, too. */
export function findReplacedWords(path: string, { prose }: Page): string[] {
  return Object.entries(REPLACED).flatMap(([better, words]) => {
    const pattern = new RegExp(`\\b(?:${words.replaceAll(' ', '\\s+')})\\b`, 'gi');
    return [...prose.matchAll(pattern)].map(({ 0: found, index }) => {
      const line = prose.slice(0, index).split('\n').length;
      return `${path}:${line}: write "${better}" instead of "${found.replace(/\s+/g, ' ')}"`;
    });
  });
}
