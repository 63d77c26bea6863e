/** Probes and heals a fault, each with a second try. A masked result gets none: no node could notice that fault. */
import { messageOf } from '../../base/errors.ts';
import type { Confirmation, Fault } from '../../cluster/fault.ts';

/** Probes whether the fault holds. Tries a second time if the fault still lasts: a busy machine may miss a probe. */
export async function confirmWithRetry(fault: Fault, isStillActive: () => boolean): Promise<Confirmation> {
  const first = await fault.confirm();
  if (first.confirmed || first.masked === true || !isStillActive()) return first;
  const second = await fault.confirm();
  return { ...second, evidence: `${second.evidence}, at the second look, after: ${first.evidence}` };
}

/** Heals the fault, and tries once more if that fails or no probe saw its end: a fault must never outlive its test. */
export async function healWithRetry(fault: Fault): Promise<Confirmation> {
  let firstEvidence: string;
  try {
    const healed = await fault.heal();
    if (healed.confirmed || healed.masked === true) return healed;
    firstEvidence = healed.evidence;
  } catch (error) {
    firstEvidence = messageOf(error);
  }
  const second = await fault.heal();
  return { ...second, evidence: `${second.evidence}, at the second try, after: ${firstEvidence}` };
}
