/**
 * One of Maelstrom's nodes, across restarts: a process whose standard input and output carry lines, and whose standard
 * error is its log. A line that is not a message, and an exit that no fault caused, are errors in that log, and so fail
 * the run.
 */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { NodeState } from '../../cluster/cluster.ts';
import { LocalNode } from '../../platform/process/local-node.ts';
import type { RunMarks } from '../../platform/process/marks.ts';
import { NodeProcess, type NodeProcessPlan } from '../../platform/process/node-process.ts';
import { messageOf } from '../../base/errors.ts';
import type { NodeId } from '../../node/program.ts';
import { AssertionFile, SDK_OUTPUT } from '../assertions/file.ts';
import { OutputLog } from '../output-log.ts';
import { excerpt } from './message.ts';

/** Limit on the input queued for a paused or slow node. Further messages are dropped, as by a full buffer. */
const QUEUE_BYTES_MAX = 8 * 2 ** 20;
const LINE_LENGTH_MAX = 16 * 2 ** 20;
/** How many bad messages to log. A program that makes a mistake usually repeats it in every message. */
const BAD_MESSAGES_LOGGED = 3;

export type Program = Pick<NodeProcessPlan, 'command' | 'args' | 'env'>;

interface NodePlan {
  readonly id: NodeId;
  readonly program: Program;
  /** The run's directory. */
  readonly directory: string;
  readonly marks: RunMarks;
  /** Takes a line of standard output. Returns an error message if the line is invalid. */
  readonly onLine: (line: string) => string | undefined;
  /** Takes each line of standard error. */
  readonly onLog: ((line: string) => void) | undefined;
  /** Called when the node will never answer its open requests. */
  readonly onFailure: (why: string) => void;
}

export class MaelstromNode extends LocalNode {
  readonly log: OutputLog;
  /** The phase as the harness has recorded it, without checking the processes. */
  phase: 'down' | 'starting' | 'restarting' | 'serving' | 'paused' = 'down';
  /** Messages that were lost to a full queue. */
  dropped = 0;
  readonly #plan: NodePlan;
  #partialLine = '';
  #badMessages = 0;

  constructor(plan: NodePlan) {
    super(plan.id);
    this.log = new OutputLog(plan.directory, plan.id);
    this.#plan = plan;
  }

  /** Whether the node has answered `init` since it last started. */
  get isUp(): boolean {
    return this.phase === 'serving' || this.phase === 'paused';
  }

  /** The likely remedy if the node does not answer. */
  get advice(): string {
    return this.#partialLine === ''
      ? 'respond to the message, and flush standard output after each message'
      : `end each message with a newline; got ${excerpt(this.#partialLine)}`;
  }

  spawn(): void {
    const { id, program, directory, marks, onLog, onFailure } = this.#plan;
    const cwd = join(directory, 'nodes', id, 'data');
    mkdirSync(cwd, { recursive: true });
    const assertions = new AssertionFile(join(marks.privateDirectory(id), 'assertions.jsonl'));
    const incarnation = new NodeProcess({
      ...program,
      env: { ...program.env, [SDK_OUTPUT]: assertions.path },
      node: id,
      cwd,
      stdio: ['pipe', 'pipe', 'pipe'],
      marks,
    });
    this.phase = this.process === undefined ? 'starting' : 'restarting';
    this.process = incarnation;
    this.#partialLine = '';
    this.log.started();
    this.log.assertions.follow((hasExited) => assertions.take(hasExited));
    const { stderr } = incarnation.pipes;
    if (stderr !== null) this.log.follow(stderr);
    if (stderr !== null && onLog !== undefined) createInterface({ input: stderr }).on('line', onLog);
    incarnation.pipes.stdout?.setEncoding('utf8').on('data', (chunk: string) => this.#read(chunk));
    void incarnation.ended.then(() => {
      this.phase = 'down';
      void this.log.assertions.read(true);
      if (!incarnation.wasKilled) this.log.ended('error', incarnation.end);
      onFailure(incarnation.wasKilled ? 'the node was killed' : `the program ended (${incarnation.end})`);
    });
  }

  /** A node counts as down until it has answered `init`, so that the nemesis cannot pause it while it starts. */
  override state(): NodeState {
    return this.isUp ? super.state() : 'down';
  }

  override async pause(): Promise<void> {
    await super.pause();
    if (this.isUp) this.phase = 'paused';
  }

  override async resume(): Promise<void> {
    await super.resume();
    if (this.isUp) this.phase = 'serving';
  }

  write(line: string): void {
    const input = this.process?.pipes.stdin;
    if (input?.writable !== true) return;
    if (input.writableLength > QUEUE_BYTES_MAX) this.dropped++;
    else input.write(`${line}\n`);
  }

  #read(chunk: string): void {
    const lines = chunk.split('\n');
    lines[0] = this.#partialLine + lines[0];
    this.#partialLine = lines.pop() ?? '';
    for (const line of lines) if (line.trim() !== '') this.#take(line);
    if (this.#partialLine.length <= LINE_LENGTH_MAX) return;
    this.#reportBadMessage(
      `a message must end with a newline within ${LINE_LENGTH_MAX / 2 ** 20} MiB`,
      this.#partialLine,
    );
    this.#partialLine = '';
  }

  #take(line: string): void {
    try {
      const problem = this.#plan.onLine(line);
      if (problem !== undefined) this.#reportBadMessage(problem, line);
    } catch (error) {
      // JSON can be nested more deeply than the stack allows.
      this.#reportBadMessage(`the message cannot be delivered (${messageOf(error)})`, line);
    }
  }

  #reportBadMessage(problem: string, line: string): void {
    if (this.#badMessages++ < BAD_MESSAGES_LOGGED)
      this.log.event('error', 'bad-message', { message: problem, line: excerpt(line) });
    if (this.phase === 'starting') this.#plan.onFailure(`${problem}; got ${excerpt(line)}`);
  }
}
