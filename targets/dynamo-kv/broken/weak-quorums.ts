/**
 * Wrong on purpose: a read needs one answer, and a write two of three. So R + W is not above N.
 *
 * The quorums are still strict: only owners count. But the one owner that answers a read can be the one that the last
 * write has not reached.
 */
import { dynamoProgram } from '../program.ts';

export const node = dynamoProgram({ options: { r: 1, w: 2 } });
