/**
 * Shifts the wall clock of a program with libfaketime. The library intercepts the program's clock calls, and reads the
 * offset from a file, so the host's clock, which all containers share, stays right.
 *
 * Only offsets come from libfaketime. With a rate (`x1.5`) it would also distort the timeouts of epoll, and with them
 * every timer of Node.js. The node itself adds drift and jumps to its clock (harness/node/fault-state.ts).
 */
import { CLOCK_PATH } from '../docker/layout.ts';

export const FAKETIME_PACKAGE = 'libfaketime';

/** The thread-safe build of the library. The loader replaces $LIB by the architecture's directory. */
export const FAKETIME_LIBRARY = '/usr/$LIB/faketime/libfaketimeMT.so.1';

/** The environment in which a program's wall clock follows this file. The file must exist. */
export function fakedClock(library: string, file: string): Record<string, string> {
  return {
    LD_PRELOAD: library,
    FAKETIME_TIMESTAMP_FILE: file,
    // libfaketime then reads the file at each clock call, which takes 12 us instead of 0.1 us.
    FAKETIME_NO_CACHE: '1',
    FAKETIME_DONT_FAKE_MONOTONIC: '1',
    NO_FAKE_STAT: '1',
  };
}

/** `fakedClock` for the base image and the file `CLOCK_PATH`, as arguments of `env` in a script. */
export const FAKED_CLOCK = Object.entries(fakedClock(`'${FAKETIME_LIBRARY}'`, CLOCK_PATH))
  .map(([name, value]) => `${name}=${value}`)
  .join(' ');

/** The file's text for a clock that is ahead by this offset. */
export function clockText(offsetMs: number): string {
  const seconds = (offsetMs / 1000).toFixed(6);
  return offsetMs < 0 ? seconds : `+${seconds}`;
}

/** A shell command that tests libfaketime by setting the clock an hour ahead. */
export const FAKETIME_TRIAL = [
  `printf %s ${clockText(3_600_000)} > ${CLOCK_PATH}`,
  `test "$(env ${FAKED_CLOCK} date +%s)" -gt "$(date -d '+50 min' +%s)"`,
].join(' && ');
