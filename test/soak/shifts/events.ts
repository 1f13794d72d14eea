// SPDX-License-Identifier: Apache-2.0
import { oncePer } from '../../../src/base/domain/runtime/once-per.ts';
import type { Episode, Event } from '../episode.ts';
import type { EventKind } from '../events/event-kind.ts';
import type { Pod, World } from '../world/world.ts';
import { HARMLESS } from './mix.ts';

/** While it lasts, the episode's `mix` is on. The proxy reads that from the episode. */
export const mixChange: EventKind = {
  name: 'mix',
  weight: 0,
  changes: 'pods',
  variants: [...HARMLESS, 'shift'],
  draw: () => ({}),
  happen: () => undefined,
};

export const mixEventOf = ({ events }: Episode): Event | undefined =>
  events.find(({ kind }) => kind === mixChange.name);

export const isMixOn = ({ episode, nowS }: World): boolean => {
  const { atS = 0, forS = 0 } = mixEventOf(episode) ?? {};
  return atS <= nowS && nowS < atS + forS;
};

/** The requests that pods have rejected, and not yet logged. */
export const rejectionsIn = oncePer((_world: World): { pod: Pod; status: number }[] => []);

/** What programs log of such a request. Some of these have the words of a real fault. */
export const REJECTION_LINES: Readonly<Record<number, readonly string[]>> = {
  401: ['token is expired', 'password authentication failed for user "admin"'],
  403: ['permission denied for /admin'],
  404: [
    "ENOENT: no such file or directory, open '/srv/static/.env'",
    'write to the client failed: connection reset by peer',
    'status 404 for /connection refused',
  ],
  409: ['the export is not ready'],
  422: ['invalid input syntax for type integer'],
  429: ['rate limit exceeded: too many requests'],
};
