/** The equivalent of `Runtime.simulates` for stored runs, which have only the name of their runtime. */

/** The runtime of node programs in virtual time, and the default wherever a stored run names none. */
export const SIM = 'sim';
export const VM = 'vm';

/** Whether the runtime has virtual time, so that a scenario repeats exactly. */
export function isSimulator(runtime = SIM): boolean {
  return runtime === SIM || runtime === VM;
}
