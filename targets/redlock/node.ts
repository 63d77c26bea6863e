/** The node program of redlock: independent lock servers, and the resource. */
import type { NodeProgram } from '../../harness/node/program.ts';
import { lockProgram } from '../lib/guarded-resource/program.ts';
import { RedlockServer } from './server.ts';

export const node: NodeProgram = lockProgram(RedlockServer);
