/**
 * Lets static HTML select something in the viewer. An element says in its data attributes what it stands for, and
 * page/viewer/viewer.ts reads them. So figures, tables and buttons share one selection and need no script of their own.
 */
import type { Lane, Mark } from '../../../harness/history/figure.ts';
import type { Call } from '../../../harness/history/operation.ts';
import { enclosingPeriod, listCallTimes, type Scene } from '../../scene.ts';
import { markup, type Markup } from '../markup.ts';

export type Link =
  /** The history index of the operation's invocation or completion. */
  | { readonly operation: number }
  /** A position in `results.faults`. */
  | { readonly fault: number }
  | { readonly from: number; readonly to: number; readonly words: string };

/** The attributes of an element that selects this when it is clicked. */
export function linkTo(link: Link): Markup {
  return markup`${Object.entries(link).map(([name, value]) => markup` data-${name}="${value}"`)}`;
}

/** Only screen readers get the `hidden` words. */
export function showButton(attributes: Markup, words: string, hidden: string): Markup {
  const label = markup`${words}<span class="visually-hidden">${hidden}</span>`;
  return markup`<button type="button"${attributes}>${label}</button>`;
}

/** The attributes that mark a problem's operations and select its culprit. Undefined if the problem has no time. */
export function linkToProblem(scene: Scene, title: string): Markup | undefined {
  const period = scene.period ?? enclosingPeriod(listCallTimes(scene.calls));
  if (period === undefined) return undefined;
  const list = (calls: readonly Call[]): string => calls.map(({ invoke }) => invoke.index).join(',');
  const link = linkTo({ from: period[0], to: period[1], words: title });
  const calls = markup` data-operations="${list(scene.calls)}" data-culprits="${list(findCulprits(scene))}"`;
  return markup`${link}${markLasting(scene)}${calls}`;
}

/** The attributes of a problem that is a state, such as an outage: when its causes began, and when it ended. */
export function markLasting({ period, lasted }: Scene): Markup | undefined {
  return period && lasted && markup` data-since="${period[0]}" data-until="${lasted[1]}"`;
}

/** The calls that are red. If no single call is to blame, as in a cycle, they are those that the figures draw red. */
export function findCulprits(scene: Scene): Call[] {
  if (scene.culprit !== undefined) return [scene.culprit];
  const wrong = listLanes(scene).flatMap(({ marks }) => marks.filter(({ look }) => look === 'wrong'));
  return wrong.flatMap((mark) => findCall(mark, scene) ?? []);
}

/** A mark does not name its operation. It stands for the one call of the problem that has exactly its times. */
export function findCall({ from, to }: Mark, { calls }: Scene): Call | undefined {
  const matching = calls.filter(
    ({ invoke, completion }) => invoke.time === from && (to === 'open' || to === completion?.time),
  );
  return matching.length === 1 ? matching[0] : undefined;
}

/** A member of a ring stands for a call if a lane with its name shows just that call. */
export function findMemberCall(member: string, scene: Scene): Call | undefined {
  const marks = listLanes(scene).find(({ name }) => name === member)?.marks;
  return marks?.length === 1 ? findCall(marks[0], scene) : undefined;
}

function listLanes({ figures }: Scene): Lane[] {
  return figures.flatMap((figure) => (figure.shape === 'lanes' ? figure.lanes : []));
}
