/** Replaces a method, and returns a function that puts it back. */
export function wrapMethod<Owner extends object>(
  owner: Owner,
  name: string,
  around: (self: Owner, args: unknown[], proceed: () => unknown) => unknown,
): () => void {
  const descriptor = Reflect.getOwnPropertyDescriptor(owner, name);
  Reflect.set(owner, name, function (this: Owner, ...args: unknown[]) {
    // An inherited method may be replaced later, as node:domain does.
    const original: unknown = descriptor?.value ?? Reflect.get(Object.getPrototypeOf(owner) as object, name);
    return around(this, args, () => Reflect.apply(original as () => unknown, this, args));
  });
  return () => {
    if (descriptor === undefined) Reflect.deleteProperty(owner, name);
    else Reflect.defineProperty(owner, name, descriptor);
  };
}
