/** Lines as Antithesis's SDKs write them. */
export function formatAssertion(fields = {}): string {
  const location = { class: 'main', function: 'apply', file: 'raft/log.go', begin_line: 7, begin_column: 0 };
  const always = { hit: true, must_hit: true, assert_type: 'always', condition: false, message: 'ordered' };
  return JSON.stringify({ antithesis_assert: { ...always, location, details: null, ...fields } });
}

/** The names of the failed `always` in a log. */
export function listBroken(log): string[] {
  return log.filter(({ event, held }) => event === 'always' && !held).map(({ name }) => name);
}
