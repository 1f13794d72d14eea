// SPDX-License-Identifier: Apache-2.0
/** Searches the start of the new pods' logs for a migration. A node keeps only two runs of a container, so a find is remembered. */

import type { PodFacts, WorkloadFacts } from '../../../../base/domain/actions/healing.ts';
import type { LogRequest } from '../../../../base/domain/diagnosis/clue.ts';
import { FairMap } from '../../../../base/domain/runtime/bounded-cache.ts';
import type { Clock, UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { ReadCache } from '../../../../base/domain/runtime/read-cache.ts';
import { showsMigration } from '../../../../base/domain/telemetry/logs/migrations.ts';
import { at, listAt, textAt } from '../../../../kubernetes/objects/raw-json.ts';

/** The first pod to start usually migrates, but any of those that start together may get the lock. */
const MAX = { pods: 8, logs: 24, workloads: 256, cachedReads: 1_024 } as const;
const REREAD_MS = 10_000;
/** Pods have their times in whole seconds. */
const CLOCK_SLACK_MS = 2_000;

export interface MigrationLogs {
  /** The name of a pod that has logged a migration. */
  readonly migratedBy?: string;
  /** The name of a running pod whose log could not be read. */
  readonly unread?: string;
}

interface Subject {
  readonly workload: WorkloadFacts;
  readonly peers: readonly PodFacts[];
  readonly read?: Readonly<Record<string, unknown>>;
}

interface Run {
  readonly request: LogRequest;
  /** The log of another run may be gone, or not exist yet. */
  readonly isRunning: boolean;
}

const runsOf = (pod: PodFacts, initContainers: readonly string[]): readonly Run[] => {
  const run = (container: string, previous: boolean, isRunning = false): Run => {
    const sinceMs = pod.createdAtMs - CLOCK_SLACK_MS;
    const request = { namespace: pod.namespace, pod: pod.name, container, previous, sinceMs };
    return { request, isRunning };
  };
  const main = pod.containers.flatMap(({ name, startedAtMs, lastTermination, restartCount }) => [
    ...(startedAtMs !== null || lastTermination ? [run(name, false, startedAtMs !== null)] : []),
    ...(restartCount > 0 ? [run(name, true)] : []),
  ]);
  const others = initContainers.filter((name) => pod.containers.every((one) => one.name !== name));
  return [...main, ...others.map((name) => run(name, false))];
};

const runsSince = ({ peers, read }: Subject, sinceMs: UnixMs): readonly Run[] => {
  const podSpec = at(read, 'workload', 'spec', 'template', 'spec');
  const initContainers = listAt(podSpec, 'initContainers').map((each) => textAt(each, 'name'));
  return peers
    .filter(({ createdAtMs }) => createdAtMs > sinceMs - CLOCK_SLACK_MS)
    .toSorted((a, b) => a.createdAtMs - b.createdAtMs)
    .slice(0, MAX.pods)
    .flatMap((pod) => runsOf(pod, initContainers))
    .slice(0, MAX.logs);
};

export class MigrationLogReader {
  readonly #readLog: (from: LogRequest) => Promise<string>;
  readonly #reads: ReadCache;
  readonly #migrations = new FairMap<{ readonly pod: string; readonly createdMs: UnixMs }>(
    MAX.workloads,
  );

  constructor(clock: Clock, readLog: (from: LogRequest) => Promise<string>) {
    this.#readLog = readLog;
    this.#reads = new ReadCache(clock, MAX.cachedReads);
  }

  /** Never rejects. @param sinceMs when the deploy began */
  async read(subject: Subject, sinceMs: UnixMs): Promise<MigrationLogs> {
    const { namespace, uid } = subject.workload.ref;
    const known = this.#migrations.get(uid);
    if (known && known.createdMs > sinceMs - CLOCK_SLACK_MS) return { migratedBy: known.pod };
    const runs = runsSince(subject, sinceMs);
    const results = await Promise.all(runs.map(({ request }) => this.#search(request)));
    const migrating = runs.find((_, index) => results[index] === 'migration')?.request.pod;
    const pod = subject.peers.find(({ name }) => name === migrating);
    if (pod !== undefined) {
      this.#migrations.set(namespace, uid, { pod: pod.name, createdMs: pod.createdAtMs });
      return { migratedBy: pod.name };
    }
    const unread = runs.find(({ isRunning }, index) => isRunning && results[index] === 'unread');
    return unread ? { unread: unread.request.pod } : {};
  }

  #search(request: LogRequest): Promise<'migration' | 'none' | 'unread'> {
    return this.#reads.throttle(JSON.stringify(request), REREAD_MS, () =>
      this.#readLog(request).then(
        (log) => (showsMigration(log) ? 'migration' : 'none'),
        () => 'unread',
      ),
    );
  }
}
