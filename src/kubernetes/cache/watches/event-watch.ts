// SPDX-License-Identifier: Apache-2.0
/**
 * Watches the Events of other controllers that change workloads. One watch covers all of them: Events are not in the API server's watch cache, so each
 * watch reads all of them from etcd, whatever it lets through.
 */
import type { Clock } from '../../../base/domain/runtime/clock.ts';
import type { Log } from '../../../base/instrumentation/log.ts';
import type { ResourceType } from '../../client/resource.ts';
import type { Transport } from '../../client/transport/transport.ts';
import { Reflector } from '../../client/watch/reflector.ts';
import { TELLING_EVENTS, toldEvent, trimmedEvent } from '../../objects/told-event.ts';
import type { EventMemory } from '../event-memory.ts';
import { OptionalWatch } from './optional-watch.ts';

/** Events are read from the core group, which has the same objects as events.k8s.io. */
export const EVENTS: ResourceType = {
  group: '',
  version: 'v1',
  resource: 'events',
  kind: 'Event',
  namespaced: true,
};

/** Options of the watch. */
export interface EventWatchOptions {
  readonly transport: Transport;
  readonly clock: Clock;
  readonly log: Log;
  /** Empty: all. */
  readonly namespaces: readonly string[];
  readonly memory: EventMemory;
}

/** Prepares the watch, one for each namespace where not all are watched. */
export const watchEvents = (options: EventWatchOptions): readonly OptionalWatch[] => {
  const { transport, clock, log, namespaces, memory } = options;
  return (namespaces.length > 0 ? namespaces : ['']).map((namespace) => {
    const reflector = new Reflector({
      transport,
      clock,
      type: EVENTS,
      random: Math.random,
      ...(namespace === '' ? {} : { namespace }),
      fieldSelector: TELLING_EVENTS,
      trim: trimmedEvent,
      // What was missed is missed: a comparison with a fresh list costs more than it is worth.
      verifyEveryMs: null,
    });
    reflector.onChange(({ type, object }) => {
      const event = type === 'deleted' ? null : toldEvent(object);
      if (event !== null) memory.remember(event);
    });
    return new OptionalWatch({ type: EVENTS, namespace, transport, clock, log, reflector });
  });
};
