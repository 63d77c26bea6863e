/**
 * Takes the steps that start containers out of a test command, such as the first half of `docker compose up -d &&
 * vitest`. It follows the scripts of package.json. The result is only suggested to the user, and never run.
 */
import { quoted } from '../../../base/shell.ts';

type Scripts = Readonly<Partial<Record<string, string>>>;

const QUOTED = String.raw`'[^']*'|"(?:[^"\\]|\\.)*"`;
const BLOCK = String.raw`\([^()]*\)|\b(?:until|while|for)\s.*?;\s*done\b|\bif\s.*?;\s*fi\b`;
/** The operator before a step, and the step. */
const STEP = new RegExp(String.raw`(^|&&|\|\||[;\n])((?:${QUOTED}|${BLOCK}|(?!&&|\|\|)[^;\n])*)`, 'g');
const DOCKER =
  /(?:^|[\s(])(?:docker|podman)(?:-compose\s|\s+(?:compose|run|start|stop|rm|exec|container|pull)\s)/;
/** These wait for the port of a container, which nothing would open. */
const WAIT = /\b(?:wait-on|wait-port|wait-for(?:-it)?|pg_isready|mysqladmin|nc -z)\b(?!.*\bhttps?[:-])/;
const CALL =
  /^(.*?)\b(?:npm|pnpm|yarn|bun)\s+(?:(?:run(?:-script)?|-s|--silent)\s+)*(\S+)(?:\s+--(?!\S))?(.*)$/;
const SEQUENCE = /^(?:run-s|npm-run-all(?: -s| --serial)?) ([\w:. -]+)$/;

export interface Remainder {
  readonly dockerSteps: readonly string[];
  /** Empty if nothing else is left. */
  readonly command: string;
}

export function removeDockerSteps(command: string, scripts: Scripts): Remainder {
  const dockerSteps: string[] = [];

  /** @param callers the scripts that are being read, because a script may call itself */
  const rewrite = (text: string, callers: readonly string[]): string => {
    const steps = [...text.matchAll(STEP)]
      .map(([, operator, step]) => ({ operator, step: rewriteStep(step.trim(), callers) }))
      .filter(({ step }) => step !== '');
    const separate = (operator: string): string => (/[;\n]/.test(operator) ? '; ' : ` ${operator} `);
    return steps.map(({ operator, step }, at) => (at === 0 ? step : separate(operator) + step)).join('');
  };

  const rewriteStep = (step: string, callers: readonly string[]): string => {
    const words = step.replaceAll(new RegExp(QUOTED, 'g'), '');
    if (DOCKER.test(words)) dockerSteps.push(step);
    if (DOCKER.test(words) || WAIT.test(words)) return '';
    const sequence = SEQUENCE.exec(step)?.[1].split(/ +/);
    if (sequence?.every((name) => Object.hasOwn(scripts, name)) === true)
      return rewrite(sequence.map((name) => `npm run ${name}`).join(' && '), callers);
    const [, prefix = '', name = '', rest = ''] = CALL.exec(step) ?? [];
    if (!Object.hasOwn(scripts, name) || callers.includes(name)) return step;
    const parts = [scripts[`pre${name}`], `${scripts[name]}${rest}`, scripts[`post${name}`]].flatMap(
      (part) => part?.trim() ?? [],
    );
    const rewritten = parts.map((part) => rewrite(part, [...callers, name]));
    if (rewritten.every((part, at) => part === parts[at])) return step;
    const kept = rewritten.filter((part) => part !== '');
    // Each script has its own shell, which keeps its `cd`, `exit` and `||` to itself.
    const isolate = (part: string): string => (/;|\|\||\bcd /.test(part) ? `(${part})` : part);
    const joined = kept.map(isolate).join(' && ');
    return prefix === '' || joined === '' ? joined : `${prefix}sh -c ${quoted(joined)}`;
  };

  return { command: rewrite(command, []), dockerSteps };
}
