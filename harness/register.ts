/**
 * Preload this module to run files that import `splitbrain` where it is not installed, as in this repository:
 * `mocha --require harness/register.ts`.
 */
import { registerLoader } from './base/loading/loader.ts';

registerLoader();
