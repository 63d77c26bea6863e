/** Changes the command line of this process, before its program reads it. */

const VALUE = /^(?:\d+%?|true|false)$/;

/**
 * The words after `--` are for another program, and stay.
 *
 * @param value tells the value of an old option from the next argument
 */
export function replaceOptions(old: RegExp, added: readonly string[], value = VALUE): void {
  const { argv } = process;
  const end = argv.includes('--') ? argv.indexOf('--') : argv.length;
  const words = argv.slice(2, end);
  const isValue = (at: number): boolean => value.test(words[at]) && old.test(words[at - 1]);
  const isOld = (at: number): boolean => old.test(words[at]) || isValue(at);
  const kept = words.filter((word, at) => !isOld(at) && !added.includes(word));
  argv.splice(2, words.length, ...kept, ...added);
}
