// A ticket must be higher than every ticket that was issued before its request began.
import type { Checker, Operation, Problem } from 'splitbrain';

export const increasing = {
  name: 'increasing',
  check(history) {
    const problems: Problem[] = [];
    let judged = 0;
    // The response with the highest ticket so far, and what that response was when each process sent its request.
    let highest: Operation | undefined;
    const highestAtRequest = new Map<Operation['process'], Operation | undefined>();

    for (const entry of history) {
      if (entry.f !== 'take') continue;
      if (entry.type === 'invoke') highestAtRequest.set(entry.process, highest);
      if (entry.type !== 'ok') continue;
      const earlier = highestAtRequest.get(entry.process);
      if (earlier !== undefined) {
        judged++;
        if (Number(entry.value) <= Number(earlier.value)) problems.push(describe(entry, earlier));
      }
      if (highest === undefined || Number(entry.value) > Number(highest.value)) highest = entry;
    }

    return {
      valid: problems.length === 0,
      summary: `${problems.length} of ${judged} tickets were too low.`,
      problems: problems.slice(0, 10),
      examined: { judged, what: 'tickets', remedy: 'Take a ticket after another request has finished.' },
    };
  },
} satisfies Checker;

function describe(culprit: Operation, earlier: Operation): Problem {
  return {
    title: 'Ticket too low',
    sentence: `Ticket ${Number(culprit.value)} was issued after ticket ${Number(earlier.value)}.`,
    explanation: 'The request began after the earlier ticket had been issued, so its ticket must be higher.',
    operations: [earlier.index, culprit.index],
    culprit: culprit.index,
  };
}
