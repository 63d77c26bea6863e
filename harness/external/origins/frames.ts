/**
 * Picks the frame that a user wants to see for a call, in the original source. It runs in the instance, because only
 * there are the source maps of code that a loader has compiled in memory.
 */
import { readFileSync } from 'node:fs';
import Module, { SourceMap, type SourceMapPayload, createRequire, findSourceMap } from 'node:module';
import { isAbsolute } from 'node:path';
import { pathToFileURL } from 'node:url';
import { attempt } from '../../base/attempt.ts';
import { getOrInsert } from '../../base/collections.ts';
import { type StackFrame, isOfHarness, isOfPackage, pathOf, placeName } from '../../base/stack.ts';

/** In the instance's own directory, because its user may be unable to read splitbrain's files. */
export const PRELOAD_FILE = '.splitbrain-origins.cjs';
/** The limits are low because a stack may be captured for every promise. */
const FRAMES = { captured: 30, kept: 6, keptOfLibraries: 12 };
const POOLING = /connect|acquire|reserve|grant/i;
/** Drivers, pools, query builders and routers, whose lines say nothing about the application. */
const PLUMBING = [
  /^(pg(-\w+)?|postgres|mysql2?|(io)?redis|@redis|undici|tarn|retry-as-promised|tslib)\//,
  /^(knex|kysely|@?sequelize(-pool)?|typeorm|drizzle-orm|[@.]prisma|@mikro-orm)\//,
  /^(@nestjs|rxjs|express|router|@?fastify|@?koa(-\w+)?)\//,
];
/** `prisma generate` may copy it among the user's files. */
const PRISMA_RUNTIME = /\/(?:prisma|generated)\/(?:.*\/)?runtime\/(?:client|library|binary)\.m?js$/;
const SOURCE_MAP_COMMENT_AT_END = /^\/\/# sourceMappingURL=(\S+)\s*$(?![^])/m;

const sourceMaps = new Map<string, { readonly map: SourceMap; readonly url: URL } | undefined>();

/** By script: the address of its source map, as V8 has read it from the code that really runs. */
const sourceMapUrls = new Map<string, string>();

/** Test runners compile in memory, past Node's own loader. Only the debugger knows the maps of such scripts. */
export function learnSourceMaps(): void {
  const { Session } = createRequire(process.execPath)('node:inspector') as typeof import('node:inspector');
  const session = new Session();
  session.connect();
  session.on('Debugger.scriptParsed', ({ params: { url, sourceMapURL } }) => {
    if (sourceMapURL && !isOfPackage({ file: url })) sourceMapUrls.set(pathOf(url), sourceMapURL);
  });
  session.post('Debugger.enable');
  session.disconnect();
}

/** V8 leaves the frames as they are until somebody reads them, which happens for few promises. */
export function captureStack(): Error {
  const limit = Error.stackTraceLimit;
  Error.stackTraceLimit = FRAMES.captured;
  const error = new Error();
  Error.stackTraceLimit = limit;
  return error;
}

function readSites(error: Error | undefined): readonly NodeJS.CallSite[] {
  const prepare = Reflect.get(Error, 'prepareStackTrace') as unknown;
  Error.prepareStackTrace = (_, sites) => sites.filter((site) => isAbsolute(findFile(site)));
  const sites = error?.stack as unknown;
  Reflect.set(Error, 'prepareStackTrace', prepare);
  return Array.isArray(sites) ? (sites as NodeJS.CallSite[]) : [];
}

/** Empty for the frames of the harness, of this script and of Prisma's runtime. */
function findFile(site: NodeJS.CallSite): string {
  const file = pathOf(site.getFileName() ?? '');
  return file.endsWith(PRELOAD_FILE) || PRISMA_RUNTIME.test(file) || isOfHarness({ file }) ? '' : file;
}

/** Whether the promise is for a connection, and not for a response. The innermost functions' names show that. */
export function isForConnection(stack: Error): boolean {
  const names = readSites(stack)
    .slice(0, 3)
    .map((site, at) => (at === 0 || isOfPackage({ file: findFile(site) }) ? site.getFunctionName() : ''));
  return names.includes('connect') || POOLING.test(names.slice(0, 2).join());
}

/** The user's frames in the first stack that has any, or else those of libraries that are not plumbing. */
export function findFrames(stacks: readonly (Error | undefined)[]): StackFrame[] {
  const userFrames: StackFrame[] = [];
  const libraryFrames: StackFrame[] = [];
  try {
    for (const error of stacks) {
      for (const site of readSites(error)) {
        const frame = locate(site);
        const pathInPackages = frame.file.replace(/.*\/node_modules\//, '');
        if (isOfHarness(frame)) continue;
        if (!isOfPackage(frame)) userFrames.push(frame);
        else if (!PLUMBING.some((names) => names.test(pathInPackages))) libraryFrames.push(frame);
        if (userFrames.length === FRAMES.kept) break;
      }
      if (userFrames.length > 0) return userFrames;
    }
  } catch {
    // The line of this frame is unknown, and a farther one would mislead.
    return userFrames;
  }
  return libraryFrames.slice(0, FRAMES.keptOfLibraries);
}

/**
 * The fallback for a statement whose stacks have no frame of the user: returns the user's frames in the latest of the
 * request's earlier stacks that has any.
 *
 * An `await` that later stacks no longer show may have finished, and the `return` of a lazy query leaves no stack. The
 * line of such an `await` could be wrong, so the result is then the first line of the enclosing function.
 *
 * @param awaiting the stacks of the `await`s of lazy queries that are still pending
 */
export function findLatestFrames(stacks: readonly Error[], awaiting: WeakSet<Error>): StackFrame[] {
  const isUserCode = (site: NodeJS.CallSite): boolean => !isOfPackage({ file: findFile(site) });
  // A compiler's helpers, such as `__awaiter`, lie in the user's file and have no line.
  const latest = stacks.findLast(
    (stack) => readSites(stack).some(isUserCode) && findFrames([stack]).length > 0,
  );
  const site = readSites(latest).find(isUserCode);
  if (site?.isAsync() !== true) return findFrames([latest]);
  const isAtSameLine = (other: NodeJS.CallSite | undefined): boolean =>
    other?.getFileName() === site.getFileName() && other.getLineNumber() === site.getLineNumber();
  const pendingAwait = stacks.findLast(
    (stack) => awaiting.has(stack) && isAtSameLine(readSites(stack).find(isUserCode)),
  );
  if (pendingAwait !== undefined) return findFrames([pendingAwait]);
  const functionLine = site.getEnclosingLineNumber() ?? 1;
  return attempt(() => [locate(site, functionLine, site.getEnclosingColumnNumber() ?? 1)]) ?? [];
}

/** The innermost frames, as far as all stacks have the same lines. */
export function findCommonFrames(stacks: readonly (readonly StackFrame[])[]): readonly StackFrame[] {
  const first = stacks.at(0) ?? [];
  const end = first.findIndex((frame, at) =>
    stacks.some((other) => placeName(other.at(at)) !== placeName(frame)),
  );
  return end < 0 ? first : first.slice(0, end);
}

/** Throws if the code was compiled, and no map tells its source. */
function locate(
  site: NodeJS.CallSite,
  line = site.getLineNumber() ?? 1,
  column = site.getColumnNumber() ?? 1,
): StackFrame {
  const script = site.getFileName() ?? '';
  const file = pathOf(script);
  const frame = { function: site.getFunctionName() ?? '', file, line, column };
  // Packages seldom include the sources that their maps name.
  if (isOfPackage(frame)) return frame;
  const found = getOrInsert(sourceMaps, script, () => loadMap(script, file));
  if (found === undefined) return frame;
  const entry = found.map.findEntry(line - 1, column - 1);
  if (!('originalSource' in entry)) throw new Error(`${file}:${line} is not in its source map`);
  const source = pathOf(new URL(entry.originalSource, found.url).href);
  return { ...frame, file: source, line: entry.originalLine + 1, column: entry.originalColumn + 1 };
}

/** Node knows a file's map only if source maps are on. Turning them on would change the application's own errors. */
function loadMap(script: string, file: string): { map: SourceMap; url: URL } | undefined {
  const url = pathToFileURL(file);
  const known = findSourceMap(script);
  if (known) return { map: known, url };
  // Node's own way to run TypeScript keeps the lines. Loaders such as ts-node do not.
  const isTypeScript = /\.[cm]?tsx?$/.test(file);
  const usesLoader = (): boolean =>
    !process.features.typescript || '.ts' in Reflect.get(Module, '_extensions');
  if (!sourceMapUrls.has(file) && isTypeScript && usesLoader()) throw new Error(`${file} has no source map`);
  const address = sourceMapUrls.get(file) ?? SOURCE_MAP_COMMENT_AT_END.exec(readFileSync(file, 'utf8'))?.[1];
  if (address === undefined) return undefined;
  const inline = /^data:.*?base64,(.*)/.exec(address)?.[1];
  const mapUrl = inline === undefined ? new URL(address, url) : url;
  const text = inline === undefined ? readFileSync(mapUrl) : Buffer.from(inline, 'base64');
  const payload = JSON.parse(String(text)) as SourceMapPayload;
  const root = (payload.sourceRoot as string | undefined)?.replace(/(?<=[^/])$/, '/') ?? '';
  return {
    map: new SourceMap({ ...payload, sources: payload.sources.map((name) => root + (name ?? '')) }),
    url: mapUrl,
  };
}
