/** Tells on whose behalf code runs, and lets the other files step into its calls. */
import { AsyncLocalStorage } from 'node:async_hooks';

export interface Copy {
  /** The first thing that the guard has refused it. */
  obstacle?: string;
  /** Ends it with an error that nobody has caught. */
  readonly fail: (error: unknown) => void;
}

interface Context {
  readonly copy?: Copy;
  /** For a test's own request: the timers that it has set. */
  readonly timers?: NodeJS.Timeout[];
}

export const context = new AsyncLocalStorage<Context>();

/** The events of a request's body come from its socket, and would leave the context. */
export function runInContext(incoming: object, own: Context, handle: () => unknown): void {
  wrapMethod(incoming, 'emit', (_, _args, emit) => context.run(own, emit));
  context.run(own, handle);
}

/** Replaces a method, and returns a function that puts it back. */
export function wrapMethod<Owner extends object>(
  owner: Owner,
  name: string,
  around: (self: Owner, args: unknown[], proceed: () => unknown) => unknown,
): () => void {
  const own = Reflect.getOwnPropertyDescriptor(owner, name);
  Reflect.set(owner, name, function (this: Owner, ...args: unknown[]) {
    // An inherited method may be replaced later, as node:domain does.
    const original: unknown = own?.value ?? Reflect.get(Object.getPrototypeOf(owner) as object, name);
    return around(this, args, () => Reflect.apply(original as () => unknown, this, args));
  });
  return () => {
    if (own === undefined) Reflect.deleteProperty(owner, name);
    else Reflect.defineProperty(owner, name, own);
  };
}
