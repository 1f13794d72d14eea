// SPDX-License-Identifier: Apache-2.0
import type { Log, LogLevel } from '../../../base/instrumentation/log.ts';
import type { ReflectorNote } from '../../client/watch/reflector-options.ts';

const LINES: Readonly<Record<ReflectorNote['kind'], readonly [LogLevel, string]>> = {
  degraded: ['warn', 'the API server keeps refusing a watch; it is retried'],
  recovered: ['info', 'a watch works again'],
  handlerError: ['warn', 'a change of a watched object could not be processed'],
  slowWatchList: ['warn', 'the initial list of a watch is taking more than 10 s'],
  // Expected once for each watch wherever the feature gate WatchList is off, as on Kubernetes 1.31.
  fallback: ['debug', 'the API server does not stream lists, so they are read in pages'],
  repaired: ['warn', 'a watch had missed events; its cache was corrected from a new list'],
  regression: ['warn', 'resource versions went back, as after a restore of etcd'],
};

/** Logs what the watch of a resource reports. */
export const logWatchNote = (log: Log, resource: string, note: ReflectorNote): void => {
  const [level, message] = LINES[note.kind];
  const error = 'error' in note ? { error: String(note.error) } : {};
  log[level](message, { entity: resource, reason: note.kind, ...error });
};
