/**
 * Lets tests declare variables with `using` on Node 22, which cannot parse that. Only files below test/ are compiled,
 * so the same syntax in the product still fails there, as it would for users.
 */
import { readFileSync } from 'node:fs';
import { createRequire, getSourceMapsSupport, registerHooks, setSourceMapsSupport } from 'node:module';

const TESTS = new URL('../..', import.meta.url).href;
const DECLARATION = /^\s*(?:await )?using \w+ =/m;

function compile(url: string, text: string): string {
  const { transformSync } = createRequire(import.meta.url)('esbuild');
  setSourceMapsSupport(true, getSourceMapsSupport());
  return transformSync(text, {
    loader: 'ts',
    supported: { using: false },
    tsconfigRaw: { compilerOptions: { verbatimModuleSyntax: true } },
    sourcemap: 'inline',
    sourcefile: url,
  }).code;
}

// The syntax and this class came to Node.js together.
if (!('DisposableStack' in globalThis))
  registerHooks({
    load(url, context, next) {
      const text = url.startsWith(TESTS) && url.endsWith('.ts') ? readFileSync(new URL(url), 'utf8') : '';
      if (!DECLARATION.test(text)) return next(url, context);
      return { format: 'module', source: compile(url, text), shortCircuit: true };
    },
  });
