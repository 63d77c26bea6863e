/**
 * junit.xml, for CI systems that gate merges. A run is one test suite, with a test case each for the verdict, every
 * claim, every check, the faults (or each finding of a search) and the harness.
 *
 * `unknown` becomes an error, never a pass. A claim that the target does not make under the run's faults, or that
 * the run did not test, becomes skipped. So the file and the exit code always agree.
 */
import { leadLines, type Problem, type Validity } from '../harness/history/checker.ts';
import { placeLines, type CodePlace } from '../harness/history/code-place.ts';
import type { Reporter, RunRecord } from '../harness/store/reporter.ts';
import { RUN_FILES } from '../harness/store/directory.ts';
import type { CheckResult, ClaimResult, FaultRecord, RunResults } from '../harness/store/results.ts';
import { type RunModel, buildRunModel, describeRunSize } from '../harness/store/run-model.ts';
import { defined } from '../harness/base/json.ts';
import { nameFault, narrowToHeld } from '../harness/store/fault-record.ts';
import { plural, printable } from '../harness/base/words.ts';
import { compact } from './compact.ts';
import { type DescribedFinding, type RunDescription, describeRun } from './run-kinds.ts';
import {
  faultWords,
  claimWords,
  describeCounts,
  describeSource,
  isDecisive,
  setupWords,
  confirmationWords,
  stoppedWords,
  targetWords,
} from './words.ts';
import { toShownRecord } from './shown-record.ts';
import {
  type Story,
  buildStory,
  causeTitle,
  describeBrokenClaim,
  describeDecidingEvent,
  describeOtherViolations,
} from './story.ts';

export const junit: Reporter = {
  name: 'junit',
  file: 'junit.xml',
  render: (record) => renderJunit(toShownRecord(record)),
};

type Outcome =
  | { readonly kind: 'passed' }
  | { readonly kind: 'failure' | 'error' | 'skipped'; readonly message: string; readonly text: string };

export interface TestCase {
  readonly name: string;
  readonly seconds: number;
  readonly outcome: Outcome;
  /** Becomes `system-out`, which CI services also show for a case that passed. */
  readonly output?: string | undefined;
  /** Becomes the attributes `file` and `line`, from which CI services make links and annotations. */
  readonly place?: CodePlace | undefined;
}

/** A check with the history file that its problems refer to. */
type ReportedCheck = CheckResult & { readonly file: string };

function renderJunit(record: RunRecord): string {
  const { plan, results } = record;
  const search = describeRun(record);
  const model = buildRunModel(record);
  const story = search === undefined && results.valid === false ? buildStory(record) : undefined;
  return junitText({
    name: `splitbrain.${plan.targetName}.${plan.workload}`,
    started: plan.started,
    seconds: results.durationNs / 1e9,
    cases: testCases(results, model, search, story),
    properties: {
      target: targetWords(plan),
      setup: setupWords(plan, results),
      ...(search?.properties ?? { nemesis: plan.nemesis, ...listRunProperties(model) }),
      ...defined({
        stopped: results.stopped && stoppedWords(results.stopped),
        notes: results.notes?.join(' '),
      }),
      command: plan.command,
      runId: plan.runId,
      splitbrain: plan.versions.splitbrain,
      node: plan.versions.node,
    },
  });
}

function listRunProperties(model: RunModel): Record<string, string> {
  const { seed, failure, shrunk } = model;
  const size = shrunk && describeRunSize(shrunk);
  return { seed, counts: describeCounts(model), ...defined({ failure, shrunk: size }) };
}

interface TestSuite {
  readonly name: string;
  readonly started?: string;
  readonly seconds: number;
  readonly properties: Readonly<Record<string, string>>;
  readonly cases: readonly TestCase[];
}

export function junitText({ name, started, seconds, properties, cases }: TestSuite): string {
  const count = (kind: Outcome['kind']): number => cases.filter((test) => test.outcome.kind === kind).length;
  const totals =
    `tests="${cases.length}" failures="${count('failure')}" errors="${count('error')}" ` +
    `skipped="${count('skipped')}" time="${seconds.toFixed(3)}"`;
  const timestamp = started === undefined ? '' : ` timestamp="${escapeXml(started)}"`;
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    `<testsuites name="splitbrain" ${totals}>`,
    `  <testsuite name="${escapeXml(name)}"${timestamp} ${totals}>`,
    '    <properties>',
    ...Object.entries(properties).map(
      ([key, value]) => `      <property name="${key}" value="${escapeXml(value)}"/>`,
    ),
    '    </properties>',
    ...cases.map((test) => renderCase(name, test)),
    '  </testsuite>',
    '</testsuites>',
    '',
  ].join('\n');
}

/** The cases are those of the original run, because only it has tested every claim. */
function testCases(
  results: RunResults,
  model: RunModel,
  search: RunDescription | undefined,
  story: Story | undefined,
): TestCase[] {
  const checks = results.checks.map((check) => toReportedCheck(check, model, story));
  const unknownReasons = search?.doubts.map(({ sentence }) => sentence) ?? [];
  const lines =
    story === undefined ? [...new Set([results.summary, ...unknownReasons])] : listStoryLines(story, model);
  const verdict = toOutcome(results.valid, lines[0], lines.join('\n'));
  const faultsCase = { name: 'faults confirmed', seconds: 0, outcome: faultsOutcome(results.faults) };
  return [
    { name: 'verdict', seconds: results.durationNs / 1e9, outcome: verdict },
    ...results.claims.map((claim) => claimCase(claim, checks)),
    ...checks.map((check) => checkCase(check, results)),
    ...(search === undefined ? [faultsCase] : search.findings.map(findingCase)),
    { name: 'harness', seconds: 0, outcome: harnessOutcome(results.harnessProblems) },
  ];
}

function claimCase(claim: ClaimResult, checks: readonly ReportedCheck[]): TestCase {
  const { property, checker, valid, untested } = claim;
  const { decides, note } = claimWords(claim);
  const state = valid === false ? 'broken' : 'undecided';
  const message = `"${property}" ${untested ? 'was not tested' : `is ${state}, says the check "${checker}"`}`;
  const evidence = checks.find((check) => check.checker === checker)?.summary ?? note;
  const outcome = decides ? toOutcome(valid, message, evidence) : skipUnlessPassed(valid, note, message);
  return { name: `claim: ${property}`, seconds: 0, outcome };
}

function checkCase(check: ReportedCheck, results: RunResults): TestCase {
  const { checker, valid, summary, problems, file, tookMs } = check;
  // The summary is the message, and often a sentence of the first problem too.
  const texts = problems.length === 0 ? [summary] : problems.map((problem) => problemText(problem, file));
  const outcome = isDecisive(check, results)
    ? toOutcome(valid, summary, texts.join('\n\n'))
    : skipUnlessPassed(valid, 'not claimed under these faults', summary);
  const place = problems.find((problem) => problem.place !== undefined)?.place;
  return { name: `check: ${checker}`, seconds: tookMs / 1000, outcome, place };
}

/** The deciding check gets the sentence and the problems of the story, which may come from the shrunk run. */
function toReportedCheck(check: CheckResult, model: RunModel, story: Story | undefined): ReportedCheck {
  const isShrunk = story?.run.original !== undefined;
  if (check.checker !== story?.group.foundBy) {
    const source = isShrunk && check.valid === false ? 'In the original run: ' : '';
    return { ...check, summary: source + check.summary, file: RUN_FILES.history };
  }
  const { problems } = story.run.results.checks.find(({ checker }) => checker === check.checker) ?? check;
  const file = isShrunk ? `${RUN_FILES.shrunk}/${RUN_FILES.history}` : RUN_FILES.history;
  return { ...check, summary: describeSource(model) + story.sentence, problems, file };
}

function listStoryLines(story: Story, model: RunModel): string[] {
  const { sentence, mismatch, cause, run } = story;
  const others = describeOtherViolations(story);
  return compact([
    `${describeBrokenClaim(run)} ${describeSource(model)}${sentence}`,
    mismatch,
    cause.length > 0 && `${causeTitle(story)}: ${[...cause, ...describeDecidingEvent(story)].join(' ')}`,
    others !== '' && `Also ${others}.`,
  ]);
}

/** A warning passes, with its text as the output. */
function findingCase({ name, sentence, remarks, place, fails }: DescribedFinding): TestCase {
  const text = [sentence, ...placeLines(place), ...remarks].join('\n');
  const output = fails ? undefined : `Warning: ${text}`;
  return { name, seconds: 0, outcome: toOutcome(!fails, sentence, text), place, output };
}

function toOutcome(valid: Validity, message: string, text: string): Outcome {
  if (valid === true) return { kind: 'passed' };
  return { kind: valid === false ? 'failure' : 'error', message, text };
}

function skipUnlessPassed(valid: Validity, why: string, message: string): Outcome {
  return valid === true ? { kind: 'passed' } : { kind: 'skipped', message: `${why}: ${message}`, text: '' };
}

function faultsOutcome(faults: readonly FaultRecord[]): Outcome {
  const unconfirmed = faults.filter((fault) => confirmationWords(fault) === 'no' || !fault.healed);
  if (unconfirmed.length === 0) return { kind: 'passed' };
  const text = unconfirmed.map((fault) => {
    const start = (narrowToHeld(fault).start / 1e9).toFixed(3);
    const { done, how } = faultWords(fault);
    const seen = `injected: ${fault.evidence}; healed: ${fault.healEvidence}`;
    return `${nameFault(fault)} at ${start} s (${done}; ${how}): ${seen}`;
  });
  const message = `${unconfirmed.length} of ${plural(faults.length, 'fault')}: no probe confirmed the start or the end`;
  return { kind: 'error', message, text: text.join('\n') };
}

function harnessOutcome(problems: readonly Problem[]): Outcome {
  const first = problems.at(0);
  if (first === undefined) return { kind: 'passed' };
  const text = problems.map((problem) => problemText(problem, RUN_FILES.history)).join('\n\n');
  return { kind: 'error', message: first.title, text };
}

function problemText(problem: Problem, file: string): string {
  const { title, explanation, operations = [] } = problem;
  const where = operations.length === 0 ? '' : `\nOperations (indices in ${file}): ${operations.join(', ')}`;
  return [title, ...leadLines(problem), ...placeLines(problem.place), `${explanation}${where}`].join('\n');
}

function renderCase(suite: string, { name, seconds, outcome, place, output }: TestCase): string {
  const head = `    <testcase classname="${escapeXml(suite)}" name="${escapeXml(name)}" time="${seconds.toFixed(3)}"`;
  const printed = output === undefined ? '' : `      <system-out>${escapeXml(output)}</system-out>\n`;
  if (outcome.kind === 'passed') return printed === '' ? `${head}/>` : `${head}>\n${printed}    </testcase>`;
  const { kind, message, text } = outcome;
  const location = place === undefined ? '' : ` file="${escapeXml(place.file)}" line="${place.line}"`;
  const element = `      <${kind} message="${escapeXml(message)}">${escapeXml(text)}</${kind}>\n`;
  return `${head}${location}>\n${element}${printed}    </testcase>`;
}

const ENTITIES: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;', '"': '&quot;' };

/** Control characters and lone surrogates become U+FFFD. XML 1.0 cannot express most of them, not even escaped. */
function escapeXml(text: string): string {
  return text
    .toWellFormed()
    .replaceAll(/[^\t\n\r\u0020-\u007E\u00A0-\uFFFD\u{10000}-\u{10FFFF}]/gu, '\uFFFD')
    .replaceAll(/\p{Bidi_Control}/gu, printable)
    .replaceAll(/[&<>"]/g, (character) => ENTITIES[character]);
}
