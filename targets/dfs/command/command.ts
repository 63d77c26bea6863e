/** `splitbrain dfs`: commands for the files of a running cluster. Standard output has only results, to suit pipes. */
import { Command, Option } from 'commander';
import { append, get, list, move, put, remove, run, type Action } from './actions.ts';

const EXAMPLES = `
Examples:
  splitbrain up dfs                              in another terminal; it prints the addresses
  export SPLITBRAIN_AT=http://127.0.0.1:41001    instead of --at
  splitbrain dfs put book.txt /books/
  splitbrain dfs ls /books --chunks
  splitbrain dfs get /books/book.txt copy.txt
  splitbrain dfs append /logs/today 'a line'`;

export function dfsCommand(): Command {
  const at = new Option('--at <address>', 'address of any node').env('SPLITBRAIN_AT').makeOptionMandatory();
  const dfs = new Command('dfs')
    .addOption(at)
    .configureHelp({ showGlobalOptions: true })
    .addHelpText('after', EXAMPLES);
  const add = (usage: string, description: string, action: Action): Command => {
    const command = dfs.command(usage).description(description);
    return command.action(() => run(action, command.args, command.optsWithGlobals()));
  };
  add(
    'put <local> [path]',
    'upload a local file, or - for standard input, to a new file in the cluster',
    put,
  );
  add('get <path> [local]', 'download a file from the cluster to a local file, or to standard output', get);
  add('append <path> <line>', 'append a line as one record, and print its offset', append);
  add('ls [path]', 'list a file or all files under a folder, with their sizes in bytes', list).option(
    '--chunks',
    'show each chunk with the servers of its replicas',
  );
  add('mv <from> <to>', 'rename a file, or all files under a folder, in one step', move);
  add('rm <path>', 'remove a file', remove).option('-r, --recursive', 'remove all files under a folder');
  return dfs;
}
