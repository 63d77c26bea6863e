/** Drops `false` and `undefined`, so that a list can have optional items, as in `[name, isLate && 'late']`. */
export function compact<Item>(items: readonly (Item | false | undefined)[]): Item[] {
  return items.filter((item): item is Item => item !== false && item !== undefined);
}
