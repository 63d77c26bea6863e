/**
 * Removes the steps that manage containers from a test command, so that an error message can suggest `vitest` in place
 * of `docker compose up -d && vitest`. A call such as `npm test` is replaced by its script if that has such steps. The
 * result is only shown and never run, so regular expressions that approximate the shell's grammar are enough.
 */
import { quoted } from '../../../base/shell.ts';

type Scripts = Readonly<Partial<Record<string, string>>>;

const QUOTED_TEXT = String.raw`'[^']*'|"(?:[^"\\]|\\.)*"`;
/** A subshell, a loop or an `if`, which stays in one piece although it contains operators. */
const BLOCK = String.raw`\([^()]*\)|\b(?:until|while|for)\s.*?;\s*done\b|\bif\s.*?;\s*fi\b`;
/** A step lies between `&&`, `||`, `;` and newlines. Captures the operator before it, if any, and the step. */
const STEP = new RegExp(String.raw`(^|&&|\|\||[;\n])((?:${QUOTED_TEXT}|${BLOCK}|(?!&&|\|\|)[^;\n])*)`, 'g');
/** Such as `docker compose up`, `docker-compose down` or `podman run`, but not `docker build`. */
const CONTAINER_COMMAND =
  /(?:^|[\s(])(?:docker|podman)(?:-compose\s|\s+(?:compose|run|start|stop|rm|exec|container|pull)\s)/;
/** Such as `wait-on tcp:5432`, which would wait forever without the container. A wait for an HTTP server is kept. */
const WAIT_FOR_CONTAINER =
  /\b(?:wait-on|wait-port|wait-for(?:-it)?|pg_isready|mysqladmin|nc -z)\b(?!.*\bhttps?[:-])/;
/** For `CI=1 npm run e2e -- --bail`, it captures the prefix `CI=1 `, the name `e2e` and the arguments ` --bail`. */
const SCRIPT_CALL =
  /^(.*?)\b(?:npm|pnpm|yarn|bun)\s+(?:(?:run(?:-script)?|-s|--silent)\s+)*(\S+)(?:\s+--(?!\S))?(.*)$/;
/** For `run-s up unit`, which runs several scripts in turn, it captures the names `up unit`. */
const SCRIPT_SEQUENCE = /^(?:run-s|npm-run-all(?: -s| --serial)?) ([\w:. -]+)$/;
/** Syntax that would also affect the neighbouring scripts if the script were simply joined to them with `&&`. */
const NEEDS_SUBSHELL = /;|\|\||\bcd /;

export interface CommandWithoutDocker {
  readonly dockerSteps: readonly string[];
  /** What is left of the command. It is empty if every step was removed. */
  readonly command: string;
}

export function removeDockerSteps(command: string, scripts: Scripts): CommandWithoutDocker {
  const rewriter = new CommandRewriter(scripts);
  const rewritten = rewriter.rewriteCommand(command, []);
  return { command: rewritten, dockerSteps: rewriter.dockerSteps };
}

/**
 * Each method returns the text that is left of its input, which may be empty. Its parameter `callers` names the scripts
 * that are being expanded, because a script may call itself.
 */
class CommandRewriter {
  readonly dockerSteps: string[] = [];
  readonly #scripts: Scripts;

  constructor(scripts: Scripts) {
    this.#scripts = scripts;
  }

  rewriteCommand(command: string, callers: readonly string[]): string {
    let rewritten = '';
    for (const [, operator, originalStep] of command.matchAll(STEP)) {
      const step = this.#rewriteStep(originalStep.trim(), callers);
      if (step === '') continue;
      const separator = operator === ';' || operator === '\n' ? '; ' : ` ${operator} `;
      rewritten += rewritten === '' ? step : separator + step;
    }
    return rewritten;
  }

  #rewriteStep(step: string, callers: readonly string[]): string {
    // Quoted text may merely mention Docker, as in `jest -t 'docker compose up'`.
    const unquotedText = step.replaceAll(new RegExp(QUOTED_TEXT, 'g'), '');
    if (CONTAINER_COMMAND.test(unquotedText)) {
      this.dockerSteps.push(step);
      return '';
    }
    if (WAIT_FOR_CONTAINER.test(unquotedText)) return '';
    const sequence = SCRIPT_SEQUENCE.exec(step)?.[1].split(/ +/);
    if (sequence?.every((name) => Object.hasOwn(this.#scripts, name)) === true)
      return this.rewriteCommand(sequence.map((name) => `npm run ${name}`).join(' && '), callers);
    return this.#rewriteScriptCall(step, callers);
  }

  /** Returns the step unchanged unless it calls a script that changes, or whose `pre` or `post` script changes. */
  #rewriteScriptCall(step: string, callers: readonly string[]): string {
    const scripts = this.#scripts;
    const [, prefix = '', name = '', args = ''] = SCRIPT_CALL.exec(step) ?? [];
    if (!Object.hasOwn(scripts, name) || callers.includes(name)) return step;
    const originals = [scripts[`pre${name}`], `${scripts[name]}${args}`, scripts[`post${name}`]]
      .filter((script) => script !== undefined)
      .map((script) => script.trim());
    const rewritten = originals.map((script) => this.rewriteCommand(script, [...callers, name]));
    if (rewritten.every((script, index) => script === originals[index])) return step;
    return joinScripts(rewritten, prefix);
  }
}

/** Joins scripts into one step. A prefix such as `CI=1 ` must apply to all of them, so it gets a shell around them. */
function joinScripts(scripts: readonly string[], prefix: string): string {
  const joined = scripts
    .filter((script) => script !== '')
    .map((script) => (NEEDS_SUBSHELL.test(script) ? `(${script})` : script))
    .join(' && ');
  return prefix === '' || joined === '' ? joined : `${prefix}sh -c ${quoted(joined)}`;
}
