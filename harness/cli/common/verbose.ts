/** The flag that turns the short output of a command into the detailed one. */
import { Option } from 'commander';

export function verboseOption(): Option {
  return new Option('--verbose', 'print every progress step, and more details of the result').env(
    'SPLITBRAIN_VERBOSE',
  );
}
