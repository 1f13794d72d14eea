// SPDX-License-Identifier: Apache-2.0
/**
 * The Petri net of some routes. A resource is a place with a token for each free unit. Each wait of a route is a place
 * for the requests that are there, and requests that hold nothing share one place.
 *
 * A transition takes one unit and returns at once what the request releases before its next wait. Releasing earlier
 * hides no deadlock, and leaves far fewer markings to search.
 */
import { type Marking, markingOf, type Net } from '../nets/net.ts';
import { type Resource, type Route, type Wait, without } from './resource.ts';

/** Requests of one route at one of its waits. */
export interface Waiting extends Wait {
  readonly route: string;
  readonly requests: number;
}

/** A net, and how to read its markings. */
export interface RouteNet {
  readonly net: Net;
  readonly waitingIn: (marking: Marking) => readonly Waiting[];
}

const IDLE = 0;

/** @param requests how many may run at once */
export const routeNetOf = (
  routes: readonly Route[],
  requests: number,
  sizeOf: (resource: Resource) => number,
): RouteNet => {
  const places = [{ name: 'requests', tokens: requests }];
  const indexes = new Map<string, number>();
  const waits = new Map<number, Omit<Waiting, 'requests'>>();
  const placeOf = (name: string, tokens: number): number =>
    indexes.getOrInsertComputed(name, () => places.push({ name, tokens }) - 1);
  const free = (resource: Resource) => placeOf(resource, sizeOf(resource));
  const at = (route: string, wait: Wait | null): number => {
    if (wait === null || wait.holds.length === 0) return IDLE;
    const index = placeOf(`${route} holds ${wait.holds.join(', ')}; wants ${wait.wants}`, 0);
    waits.set(index, { route, ...wait });
    return index;
  };
  const transitions = routes.flatMap(({ name, steps }) =>
    steps.map(([from, to]) => {
      const released = without([...from.holds, from.wants], to?.holds ?? []);
      return {
        name: `${name} takes ${from.wants}${released.length > 0 ? `, then releases ${released.join(', ')}` : ''}`,
        takes: markingOf([at(name, from), free(from.wants)]),
        gives: markingOf([at(name, to), ...released.map(free)]),
      };
    }),
  );
  return {
    net: { places, transitions },
    waitingIn: (marking) =>
      [...marking].flatMap(([place, count]) => {
        const wait = waits.get(place);
        return wait === undefined ? [] : [{ ...wait, requests: count }];
      }),
  };
};
