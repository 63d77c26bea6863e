/**
 * The operations of a problem as a table. Function, key and result come first, because paper and phones have room for
 * these three only.
 */
import type { Call, History, Operation } from '../../harness/history/operation.ts';
import { nodeOf } from '../../harness/history/words.ts';
import { canonical, type Json, asList } from '../../harness/base/json.ts';
import { type Scene, labelKeys } from '../scene.ts';
import { seconds } from '../words.ts';
import { markup, numberCells, scrolling, tableHead, type Child, type Markup } from './markup.ts';
import { listKeys } from './page/keys.ts';
import { findCulprits, linkTo } from './viewer/links.ts';

/** Rows of the visible table. A second, collapsed table has up to `ROWS_MAX`; results.json has all operations. */
const ROWS_SHOWN = 12;
const ROWS_MAX = 200;
const DUPLICATES_MAX = 5;
/** Characters at each end of a long value. The timeline shows all of it. */
const VALUE_ENDS = 150;

/** Does not use `pairCalls`, which would also make an object for each of millions of successful calls. */
export function failedCalls(history: History): Call[] {
  const open = new Map<Operation['process'], Operation | undefined>();
  const failed: Call[] = [];
  for (const entry of history) {
    const invoke = open.get(entry.process);
    if (entry.type === 'fail' && invoke !== undefined) failed.push({ invoke, completion: entry });
    open.set(entry.process, entry.type === 'invoke' ? entry : undefined);
  }
  return failed;
}

export function operationsTable(scene: Scene, failures: readonly Call[]): Child {
  const { calls: named } = scene;
  if (named.length === 0) return undefined;
  const concurrentFailures = failedMeanwhile(scene, failures);
  const calls = [...named, ...concurrentFailures].sort(
    (left, right) => left.invoke.index - right.invoke.index,
  );
  const failed =
    concurrentFailures.length === 0 ? '' : ', and operations on the same key that failed meanwhile';
  if (calls.length <= ROWS_SHOWN)
    return table(`The operations to look at${failed}, by start time`, calls, scene);
  // The last operations matter most: they contradict the earlier ones.
  const last = named.slice(-ROWS_SHOWN);
  const part = last.length < named.length ? `last ${last.length} of the ${named.length} ` : '';
  const first = calls.length > ROWS_MAX ? `, the first ${ROWS_MAX}` : '';
  return markup`
    ${table(`The ${part}operations to look at, by start time`, last, scene)}
    <details>
      <summary>All ${calls.length} operations${failed}</summary>
      ${table(`By start time${first}`, calls.slice(0, ROWS_MAX), scene)}
    </details>`;
}

function table(caption: string, calls: readonly Call[], scene: Scene): Markup {
  const culprits = findCulprits(scene);
  const rows = calls.map((call) =>
    operationRow(call, culprits.includes(call), scene.labels?.[call.invoke.index]),
  );
  const content = markup`<table class="operations">
    <caption><span>${caption}</span></caption>
    ${tableHead('Function', 'Key', 'Result', 'Process', 'Node', '#Began', '#Ended')}
    <tbody>${rows}</tbody></table>`;
  return scrolling('Table of operations', content);
}

/**
 * Calls on the same keys that failed during the problem. The checker ignores them, because they did not happen. But a
 * bug often is just that: an operation that the system reported as failed did take effect.
 */
function failedMeanwhile({ calls, period }: Scene, failures: readonly Call[]): Call[] {
  if (period === undefined) return [];
  const named = new Set(calls.map(({ invoke }) => invoke));
  // Operations without a key all work on one object.
  const nameKeys = (invoke: Operation): string[] => {
    const names = listKeys(invoke).map(canonical);
    return names.length === 0 ? [''] : names;
  };
  const keys = new Set(calls.flatMap(({ invoke }) => nameKeys(invoke)));
  return failures.filter(
    ({ invoke, completion = invoke }) =>
      invoke.time <= period[1] &&
      completion.time >= period[0] &&
      !named.has(invoke) &&
      nameKeys(invoke).some((key) => keys.has(key)),
  );
}

/** The result, unless it repeats the argument. An empty read is shown as `nil`, because it may be the error. */
function result({ invoke, completion }: Call): Child {
  if (completion?.type !== 'ok') return code(completion?.error);
  if (completion.value === null) return invoke.value === null ? markup`<code>nil</code>` : '';
  if (JSON.stringify(completion.value) === JSON.stringify(invoke.value)) return '';
  return markup`${code(completion.value)}${noteDuplicates(completion.value)}`;
}

/** Points out duplicates in a list. If each value is written only once, a duplicate is the bug, and is easy to miss. */
function noteDuplicates(value: Json): Child {
  const items = asList(value).filter((item) => typeof item === 'number' || typeof item === 'string');
  const duplicates = [...Map.groupBy(items, (item) => item)].flatMap(([item, { length }]) =>
    length > 1 ? [item] : [],
  );
  if (duplicates.length === 0) return undefined;
  const more = duplicates.length > DUPLICATES_MAX ? ', …' : '';
  return markup` <span class="hint">more than once: ${duplicates.slice(0, DUPLICATES_MAX).join(', ')}${more}</span>`;
}

function operationRow(call: Call, isCulprit: boolean, label: string | undefined): Markup {
  const { invoke, completion } = call;
  const keys = labelKeys(call);
  const key = keys && markup`<code>${keys}</code>`;
  return markup`<tr class="${isCulprit ? 'culprit' : ''}"${linkTo({ operation: invoke.index })}>
    <td class="wide">${isCulprit ? '✗ ' : ''}${invoke.f} ${code(invoke.value)}</td><td>${key}</td>
    <td class="wide">${completion?.type ?? 'info'} ${result(call)}${label && markup` <strong>${label}</strong>`}</td>
    <td>${invoke.process}</td><td>${nodeOf(call)}</td>
    ${numberCells(seconds(invoke.time), completion === undefined ? 'never' : seconds(completion.time))}</tr>`;
}

function code(value: Json | undefined): Child {
  if (value === undefined || value === null) return '';
  const text = JSON.stringify(value);
  const isLong = text.length > 3 * VALUE_ENDS;
  return markup`<code>${isLong ? `${text.slice(0, VALUE_ENDS)} … ${text.slice(-VALUE_ENDS)}` : text}</code>`;
}
