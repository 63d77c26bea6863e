/**
 * Edits the command line of the current process before a program such as Mocha or Turborepo reads it. That works
 * however deep in the project's scripts the program is called.
 */

/** In `process.argv`, the paths of Node and of the script come before the program's arguments. */
export const FIRST_ARGUMENT_INDEX = 2;
/** Such as `4`, `50%` or `true`. */
const NUMBER_OR_BOOLEAN = /^(?:\d+%?|true|false)$/;

/**
 * Removes some options from `process.argv`, and appends others. The words after `--` are meant for another program, and
 * stay as they are. For example, `--parallel 4 a.js -- x` may become `a.js --serial -- x`.
 *
 * @param removedOption matches each option to remove
 * @param addedWords the words to append. If the command line has such a word already, it is not repeated.
 * @param optionValue matches a word after a removed option if it is that option's value, which is then removed too
 */
export function replaceOptions(
  removedOption: RegExp,
  addedWords: readonly string[],
  optionValue = NUMBER_OR_BOOLEAN,
): void {
  const { argv } = process;
  const endIndex = argv.includes('--') ? argv.indexOf('--') : argv.length;
  const words = argv.slice(FIRST_ARGUMENT_INDEX, endIndex);
  const keptWords = words.filter((word, index) => {
    const followsRemovedOption = index > 0 && removedOption.test(words[index - 1]);
    const isRemovedValue = followsRemovedOption && optionValue.test(word);
    const isRemoved = removedOption.test(word) || isRemovedValue;
    return !isRemoved && !addedWords.includes(word);
  });
  argv.splice(FIRST_ARGUMENT_INDEX, words.length, ...keptWords, ...addedWords);
}
