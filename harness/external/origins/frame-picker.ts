/** Picks the one frame of a stack that a report shows, by comparing it with the other stacks of the application. */
import { getOrInsert } from '../../base/collections.ts';
import { type StackFrame, isOfPackage, placeName } from '../../base/stack.ts';

export class FramePicker {
  /** The lines that have several callers. Most applications send all statements through one, which tells nothing. */
  readonly #helperLines = new Set<string>();
  readonly #firstCallerByLine = new Map<string, string>();
  readonly #stacksByLibraryCall = new Map<string, Set<string>>();

  learn(frames: readonly StackFrame[]): void {
    if (frames.some(isOfPackage)) {
      const calls = frames.map(nameCall);
      const stack = calls.join();
      for (const call of calls) getOrInsert(this.#stacksByLibraryCall, call, () => new Set()).add(stack);
      return;
    }
    const lines = frames.map(placeName);
    for (const [at, caller] of lines.slice(1).entries())
      if (getOrInsert(this.#firstCallerByLine, lines[at], () => caller) !== caller)
        this.#helperLines.add(lines[at]);
  }

  /**
   * In the user's code, this is the innermost frame that is not in a shared helper. In a library, all statements pass
   * the same layers, so it is the innermost of the frames that the fewest stacks have.
   */
  pick(frames: readonly StackFrame[]): StackFrame | undefined {
    if (!frames.some(isOfPackage))
      return frames.find((frame) => !this.#helperLines.has(placeName(frame))) ?? frames.at(0);
    const stackCounts = frames.map((frame) => this.#stacksByLibraryCall.get(nameCall(frame))?.size ?? 0);
    return frames[stackCounts.indexOf(Math.min(...stackCounts))];
  }
}

/** A library may be minified, so that one line has many calls. */
const nameCall = (frame: StackFrame): string => `${placeName(frame)}:${frame.column}`;
