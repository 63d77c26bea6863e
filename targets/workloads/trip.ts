/**
 * Trips as sagas. A trip is a flight, a room and a car at three services, booked together or not at all. Several
 * clients ask for the few seats of each day. So services often refuse a booking, and the saga then cancels the earlier
 * bookings of that trip. These sagas use no semantic locks, so clients may see a trip that is half booked.
 *
 * The value of each operation is the request for a saga, with an id and a plan (checkers/commit/saga/plan.ts). In the
 * second workload, the services pass events on and need no orchestrator.
 */
import { saga } from '../../checkers/commit/saga/checker.ts';
import type { Plan, Transaction } from '../../checkers/commit/saga/plan.ts';
import { fromFunction, op, repeat, type Generator } from '../../harness/generator/index.ts';
import type { Json } from '../../harness/base/json.ts';
import type { Random } from '../../harness/base/random.ts';
import type { Workload } from '../../harness/run/target/workload.ts';
import { retried } from './keys.ts';

/** Travellers ask for the newest day and for some earlier ones. A new day begins after this many trips. */
const TRIPS_PER_DAY = 8;
const DAYS_OPEN = 3;
const TRAVELLERS = 5;

/** Reads all ledgers for the checker. It retries until no saga is in progress. */
export const audit: Generator = retried(repeat(op('audit')));

export const AUDIT =
  'waits until no saga is running; returns the ledger entries and the item amounts of each service: ' +
  '{ service: { entries, items } }';

type Day = number | string;
type PlanTrip = (day: Day, random: Random) => Plan;

function booking(step: string, at: string, item: string): Transaction {
  return { step, at, item, add: -1 };
}

/**
 * Books the flight and a room in parallel, by the sea if possible. The car is the pivot: once it is booked, the trip is
 * no longer compensated, and the traveller gets a bonus.
 */
const nestedTrip: PlanTrip = (day, random) => ({
  sequence: [
    {
      parallel: [
        booking('flight', 'flights', `seat/${day}`),
        {
          first: [
            booking('room by the sea', 'hotels', `room/${day}/sea`),
            booking('room in town', 'hotels', `room/${day}/town`),
          ],
        },
      ],
    },
    { ...booking('car', 'cars', `car/${day}`), pivot: true },
    { step: 'bonus', at: 'flights', item: `miles/${random.int(TRAVELLERS)}`, add: 500 },
  ],
});

const plainTrip: PlanTrip = (day, random) => ({
  sequence: random.shuffle([
    booking('flight', 'flights', `seat/${day}`),
    booking('room', 'hotels', `room/${day}`),
    booking('car', 'cars', `car/${day}`),
  ]),
});

function trips(
  plan: PlanTrip,
  extraFields: Readonly<Record<string, Json>>,
): Omit<Workload, 'name' | 'summary'> {
  const request = (id: string, day: Day, random: Random): { f: string; value: Json } => ({
    f: 'trip',
    value: { id, plan: plan(day, random), ...extraFields },
  });
  return {
    operations: {
      trip: '{ value: { id, plan } } books a trip in a saga; fails if the saga was compensated (undone)',
      audit: AUDIT,
    },
    generator: () =>
      fromFunction((index, { random }) => {
        const newest = Math.floor(index / TRIPS_PER_DAY);
        return request(`trip ${index}`, Math.max(0, newest - random.int(DAYS_OPEN)), random);
      }),
    // Each attempt is for a day of its own, because earlier attempts may have taken the seats.
    progressGenerator: () => {
      const attempts = fromFunction((index, { random }) =>
        request(`late trip ${index}`, `late ${index}`, random),
      );
      return retried(attempts);
    },
    finalGenerator: () => audit,
    checkers: [saga],
  };
}

export const trip: Workload = {
  name: 'trip',
  summary:
    'book trips in sagas across three services with few seats; each trip must be fully booked or fully undone',
  ...trips(nestedTrip, {}),
};

export const tripByEvents: Workload = {
  name: 'trip-by-events',
  summary:
    'book trips in sagas without an orchestrator; the services coordinate by sending events to each other',
  ...trips(plainTrip, { choreographed: true }),
};
