/** The package's entry `splitbrain/suite`: the configuration of a merge gate, and its tests in any test runner. */
export { defineSuite } from '../suite/config.ts';
export type {
  EntryOptions,
  KnownFailure,
  Profile,
  RaceOptions,
  SuiteConfig,
  SuiteTest,
} from '../suite/config.ts';
export type { EntryState, EntryVerdict, Gate, GateFinding as Finding } from '../suite/gate.ts';
export { type VerifyOptions, verifyTarget } from './verify.ts';
