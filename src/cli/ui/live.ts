// SPDX-License-Identifier: Apache-2.0

import { ReadCache } from '../../base/domain/runtime/read-cache.ts';
import { systemClock } from '../../base/instrumentation/system-clock.ts';
import { VERSION } from '../../base/version.ts';
import type { ConsoleSettings } from '../../console/reader.ts';
import type { Backend } from '../../console/server.ts';
import { guardedActions } from '../../control/registered.ts';
import type { Cluster } from '../cluster.ts';
import { LiveReader } from './live-reader.ts';
import { forwardedLink, type OperatorLink } from './operator-link.ts';
import { WatchedLists } from './watched-lists.ts';
import { liveWriters } from './writers.ts';

/** Reads that all screens and tabs share. */
const MAX_READS = 1_024;

/** Starts to watch a cluster for the console, until it is closed. */
export const liveBackend = (
  cluster: Cluster,
  options: Omit<ConsoleSettings, 'version' | 'actions'> & {
    readonly operatorUrl: string | null;
    /** Instead of the way through the API server. */
    readonly operator?: OperatorLink;
    /** Instead of asking the API server who the user is. It is also the probe of the connection. */
    readonly identify?: () => Promise<string>;
    /** False for a backend that serves one request. */
    readonly isWatching?: boolean;
  },
): Backend & { close(): Promise<void> } => {
  const { operatorUrl, operator, identify, isWatching, ...chosen } = options;
  const settings = { ...chosen, version: VERSION, actions: guardedActions };
  const lists = new WatchedLists(cluster.transport, settings.scope, isWatching);
  const parts = {
    cluster,
    settings,
    operator: operator ?? forwardedLink(cluster, settings, operatorUrl),
    identify,
    lists,
    recent: new ReadCache(systemClock, MAX_READS),
  };
  return {
    settings,
    reader: () => new LiveReader(parts),
    writers: liveWriters(parts),
    revision: () => lists.revision,
    close: () => lists.stop(),
  };
};
