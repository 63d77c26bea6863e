/** Without the barrier, each Node process of a recorded application loads this before its own code. */
import { addLine } from './protocol.ts';
import { guardFiles } from './script-guard.ts';

/** The script is bundled as CommonJS, and lies in its node's private directory. */
declare const __dirname: string;

guardFiles(__dirname);
addLine(__dirname, 'loaded', process.pid);
