/**
 * Two runs side by side. Each topic is a function from one run to named facts, and one table lays the facts of both
 * runs beside each other and marks the differences.
 */
import type { History, Operation } from '../../harness/history/operation.ts';
import { formatCount, spanWords } from '../../harness/base/words.ts';
import type { RunRecord } from '../../harness/store/reporter.ts';
import { markup, section, tableHead, type Markup } from '../html/markup.ts';
import { placeCalls } from '../html/page/calls.ts';
import { QUANTILES, summarizeBucket, byCompletion } from '../html/page/stats.ts';
import { buildStory } from '../story.ts';
import { claimWords, claimsInOrder, outcomeWords } from '../words.ts';
import { reportLink, serverLink, startedWords, type SuiteRun } from './runs.ts';
import { originWords } from './suite.ts';
import type { View } from './view.ts';
import { buildRunModel } from '../../harness/store/run-model.ts';
import { withoutSecrets } from '../../harness/store/secrets.ts';

export interface Side {
  readonly run: SuiteRun;
  readonly record: RunRecord;
}

type Facts = readonly (readonly [name: string, value: string])[];

/** Fields of `test.json` that are not compared: they always differ, or the faults and the history show them better. */
const UNCOMPARED_FIELDS = new Set(['runId', 'started', 'command', 'schedule', 'operations']);

export function compareView(a: Side, b: Side): View {
  const topic = (
    id: string,
    title: string,
    facts: (record: RunRecord) => Facts,
    hidesEqual = false,
  ): Markup => section(id, title, pairTable(facts(a.record), facts(b.record), { hidesEqual }));
  return {
    title: 'two runs',
    regions: {
      verdicts: markup`<h1 class="visually-hidden">Two runs side by side</h1>
        <div class="columns">${verdictCard('A', a)}${verdictCard('B', b)}</div>`,
      claims: topic('claims', 'Claims', claimFacts),
      settings: topic('settings', 'Settings that differ', settingFacts, true),
      faults: topic('faults', 'Faults', faultFacts),
      counts: topic('counts', 'Operations', countFacts),
      latencies: topic('latencies', 'Latency of operations that succeeded', latencyFacts),
      histories: section(
        'histories',
        'First difference between the histories',
        firstDifference(withoutSecrets(a.record).history, withoutSecrets(b.record).history),
      ),
    },
  };
}

function verdictCard(letter: string, { run, record }: Side): Markup {
  const story = run.state === 'fail' ? buildStory(record) : undefined;
  return section(
    `side-${letter}`,
    `${letter}: ${run.target}`,
    markup`<p class="hint"><span class="badge is-${run.state}">${run.state.toUpperCase()}</span>
      ${originWords(run)}, ${startedWords(run)}</p>
    <p><strong>${story?.sentence ?? run.sentence}</strong></p><p>${story?.cause.join(' ')}</p>
    <a href="${reportLink(run, true)}">Report</a> · <a href="${serverLink('run', run.path)}">Files</a>`,
  );
}

function pairTable(a: Facts, b: Facts, { hidesEqual = false } = {}): Markup {
  const left = new Map(a);
  const right = new Map(b);
  const rows = [...new Set([...left.keys(), ...right.keys()])].flatMap((name) => {
    const cells = [left, right].map((facts) => markup`<td>${facts.get(name) ?? '–'}</td>`);
    if (left.get(name) !== right.get(name)) {
      return [markup`<tr class="differs"><th scope="row">${name} ≠</th>${cells}</tr>`];
    }
    return hidesEqual ? [] : [markup`<tr><th scope="row">${name}</th>${cells}</tr>`];
  });
  if (rows.length === 0) return markup`<p class="hint">None.</p>`;
  return markup`<table class="pair">${tableHead('Name', 'A', 'B')}<tbody>${rows}</tbody></table>`;
}

function claimFacts({ results }: RunRecord): Facts {
  return claimsInOrder(results).map((claim) => {
    const { word, note } = claimWords(claim);
    return [claim.property, note === '' ? word : `${word} (${note})`];
  });
}

function settingFacts({ plan: { settings, ...plan } }: RunRecord): Facts {
  return toFacts({ ...plan, ...settings }).filter(([name]) => !UNCOMPARED_FIELDS.has(name));
}

function toFacts(object: object): Facts {
  return Object.entries(object).map(([name, value]) => [name, JSON.stringify(value)]);
}

function faultFacts(record: RunRecord): Facts {
  return [...buildRunModel(record).faults.byFamily].map(([family, { injected, confirmed }]) => [
    family,
    `${injected} injected, ${confirmed} confirmed`,
  ]);
}

function countFacts({ results }: RunRecord): Facts {
  return Object.entries(results.counts).map(([f, counts]) => [f, outcomeWords(counts).join(', ')]);
}

function latencyFacts({ history, plan }: RunRecord): Facts {
  const end = (history.at(-1)?.time ?? 0) + 1;
  const calls = placeCalls(history, plan.concurrency);
  const fAt = calls.invoked('f');
  const functions = new Set(Array.from({ length: calls.length }, (_, row) => fAt(row)));
  return [...functions].map((f) => {
    const completed = byCompletion(calls, (row) => fAt(row) === f);
    const { latencies } = summarizeBucket(completed, 0, end);
    const name = (quantile: number): string => (quantile === 1 ? 'max' : `p${100 * quantile}`);
    return [
      f,
      latencies?.map((nanos, index) => `${name(QUANTILES[index])} ${spanWords(nanos)}`).join(', ') ?? '–',
    ];
  });
}

/** Ignores times, because they differ from the first entry on unless both runs are simulated. */
function firstDifference(a: History, b: History): Markup {
  const untimed = (entry: Operation): string => JSON.stringify({ ...entry, time: 0 });
  let equalCount = 0;
  while (equalCount < a.length && equalCount < b.length && untimed(a[equalCount]) === untimed(b[equalCount]))
    equalCount++;
  if (equalCount === a.length && equalCount === b.length) {
    const times = a.every(({ time }, index) => time === b[index].time) ? 'the same' : 'different';
    return markup`<p>None: both have the same ${formatCount(equalCount)} entries, at ${times} times.</p>`;
  }
  const left = toFacts(a.at(equalCount) ?? { ended: true });
  const right = toFacts(b.at(equalCount) ?? { ended: true });
  const table = pairTable(left, right);
  return markup`<p>Apart from their times, the histories first differ at index ${equalCount}.</p>${table}`;
}
