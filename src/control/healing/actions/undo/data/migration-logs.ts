// SPDX-License-Identifier: Apache-2.0
/**
 * Searches the start of the new pods' logs for a database migration, after which a rollback would run the previous code
 * on the new schema. A node keeps the logs of only two runs of a container, so a match is remembered.
 *
 * The permission to roll back includes this search, also without `readPodLogs`. So no text of a log, and no error of a
 * read, may leave this file.
 */

import type { PodFacts, WorkloadFacts } from '../../../../../base/domain/actions/healing.ts';
import type { LogRequest } from '../../../../../base/domain/diagnosis/clue.ts';
import type { SeenJob } from '../../../../../base/domain/diagnosis/migration.ts';
import { FairMap } from '../../../../../base/domain/runtime/bounded-cache.ts';
import type { Clock, UnixMs } from '../../../../../base/domain/runtime/clock.ts';
import { ReadCache } from '../../../../../base/domain/runtime/read-cache.ts';
import {
  type MigrationResult,
  migrationResult,
  showsBadStatements,
  showsMigration,
} from '../../../../../base/domain/telemetry/logs/migrations.ts';
import { at, listAt, textAt } from '../../../../../kubernetes/objects/raw-json.ts';

/** The first pod to start usually migrates, but any of the pods that start together may get the lock. */
const MAX_PODS = 8;
const MAX_LOGS = 24;
const MAX_JOB_LOGS = 4;
/** A hook that deletes itself takes its log with it, so the log of a Job is read often. */
const REREAD_JOB_MS = 2_000;
const MAX_WORKLOADS = 256;
const MAX_CACHED_READS = 1_024;
const REREAD_MS = 10_000;
/** Pods have their times in whole seconds. */
const CLOCK_SLACK_MS = 2_000;
/** The status codes for a run that has not begun, a pod that is gone, and a log that the node has removed. */
const NO_SUCH_LOG: readonly unknown[] = [400, 404, 410];

export interface MigrationLogs {
  /** The name of a pod that has logged a migration. */
  readonly migratedBy?: string;
  /** The name of a pod that may have run, and whose log could not be read. */
  readonly unread?: string;
  /** A pod has logged that the database rejects its statements. */
  readonly hasBadStatements?: true;
}

interface Subject {
  readonly workload: WorkloadFacts;
  readonly peers: readonly PodFacts[];
  readonly read?: Readonly<Record<string, unknown>>;
}

/** One run of a container, whose log is searched. */
interface Run {
  readonly request: LogRequest;
  /** Only the last run of a container must have a log. An earlier one may be gone, and an init container may not have run. */
  readonly mustExist: boolean;
}

/**
 * Lists the runs of a pod that may have a log: the current and the previous run of each container, and its init
 * containers.
 * @param isTask its containers may have ended for good
 */
const runsOf = (
  pod: PodFacts,
  initContainers: readonly string[],
  isTask = false,
): readonly Run[] => {
  const sinceMs = pod.createdAtMs - CLOCK_SLACK_MS;
  const requestFor = (container: string, { previous = false } = {}): LogRequest => ({
    namespace: pod.namespace,
    pod: pod.name,
    container,
    previous,
    sinceMs,
  });
  const runs: Run[] = [];
  for (const { name, startedAtMs, lastTermination, restartCount } of pod.containers) {
    if (startedAtMs !== null || lastTermination || isTask)
      runs.push({ request: requestFor(name), mustExist: true });
    if (restartCount > 0)
      runs.push({ request: requestFor(name, { previous: true }), mustExist: false });
  }
  for (const name of initContainers) {
    // `pod.containers` includes sidecars and failing init containers, so those have their runs already.
    const isListed = pod.containers.some((container) => container.name === name);
    if (!isListed && pod.nodeName !== null)
      runs.push({ request: requestFor(name), mustExist: false });
  }
  return runs;
};

/** Lists the runs of the first pods that were created since the deploy began. */
const runsSince = ({ peers, read }: Subject, sinceMs: UnixMs): readonly Run[] => {
  const podSpec = at(read, 'workload', 'spec', 'template', 'spec');
  const initContainers = listAt(podSpec, 'initContainers').map((each) => textAt(each, 'name'));
  return peers
    .filter(({ createdAtMs }) => createdAtMs > sinceMs - CLOCK_SLACK_MS)
    .toSorted((a, b) => a.createdAtMs - b.createdAtMs)
    .slice(0, MAX_PODS)
    .flatMap((pod) => runsOf(pod, initContainers))
    .slice(0, MAX_LOGS);
};

export class MigrationLogReader {
  readonly #readLog: (from: LogRequest) => Promise<string>;
  readonly #reads: ReadCache;
  /** The last pod that was seen to migrate, by the uid of its workload. */
  readonly #migrations = new FairMap<{ readonly pod: string; readonly createdMs: UnixMs }>(
    MAX_WORKLOADS,
  );

  /** What the log of a Job has shown, by its namespace, name and time of creation. */
  readonly #results = new FairMap<MigrationResult>(MAX_WORKLOADS);

  /** @param readLog if omitted, no log can be read */
  constructor(
    clock: Clock,
    readLog: (from: LogRequest) => Promise<string> = () => Promise.reject(new Error('no logs')),
  ) {
    this.#readLog = readLog;
    this.#reads = new ReadCache(clock, MAX_CACHED_READS);
  }

  /**
   * Searches the logs of the deploy's pods, and remembers a pod that has migrated. An empty result means that the
   * logs show no migration, or that no container has run. Never rejects.
   * @param sinceMs when the deploy began
   */
  async read(subject: Subject, sinceMs: UnixMs): Promise<MigrationLogs> {
    const { namespace, uid } = subject.workload.ref;
    const remembered = this.#migrations.get(uid);
    // A remembered pod counts only if it belongs to this deploy, and not to an earlier one.
    if (remembered && remembered.createdMs > sinceMs - CLOCK_SLACK_MS)
      return { migratedBy: remembered.pod };
    const runs = runsSince(subject, sinceMs);
    const results = await Promise.all(runs.map(({ request }) => this.#search(request)));
    const migratingPodName = runs.find((_, index) => results[index] === 'migration')?.request.pod;
    const pod = subject.peers.find(({ name }) => name === migratingPodName);
    if (pod !== undefined) {
      this.#migrations.set(namespace, uid, { pod: pod.name, createdMs: pod.createdAtMs });
      return { migratedBy: pod.name };
    }
    const unread = runs.find(
      ({ mustExist }, index) =>
        results[index] === 'unread' || (mustExist && results[index] === 'absent'),
    );
    return {
      ...(unread && { unread: unread.request.pod }),
      ...(results.includes('badStatements') && { hasBadStatements: true }),
    };
  }

  /** Searches the logs of a Job's pods, and remembers the result for when they are gone. Never rejects. */
  async readJob(
    namespace: string,
    job: SeenJob,
    pods: readonly PodFacts[],
  ): Promise<MigrationResult | undefined> {
    const key = `${namespace}/${job.name}/${job.createdMs}`;
    if (this.#results.get(key) === 'Migrated') return 'Migrated';
    const requests = pods
      .toSorted((a, b) => a.createdAtMs - b.createdAtMs)
      .flatMap((pod) => runsOf(pod, [], true))
      .map(({ request }) => request);
    const results = await Promise.all(
      requests
        .slice(0, MAX_JOB_LOGS)
        .map((request) =>
          this.#reads.throttle(`job ${JSON.stringify(request)}`, REREAD_JOB_MS, () =>
            this.#readLog(request).then(migrationResult, () => undefined),
          ),
        ),
    );
    // A second attempt finds nothing to do if the first has done it, so every log must say so.
    const hadNothingToDo =
      requests.length > 0 &&
      requests.every((_, index) => results[index] === 'NothingToDo') &&
      pods.every(({ containers }) => containers.every(({ restartCount }) => restartCount < 2));
    if (results.includes('Migrated')) this.#results.set(namespace, key, 'Migrated');
    else if (hadNothingToDo) this.#results.set(namespace, key, 'NothingToDo');
    return this.#results.get(key);
  }

  #search(
    request: LogRequest,
  ): Promise<'migration' | 'badStatements' | 'none' | 'absent' | 'unread'> {
    return this.#reads.throttle(JSON.stringify(request), REREAD_MS, () =>
      this.#readLog(request).then(
        (log) => {
          if (showsMigration(log)) return 'migration';
          return showsBadStatements(log) ? 'badStatements' : 'none';
        },
        (error) => (NO_SUCH_LOG.includes(at(error, 'code')) ? 'absent' : 'unread'),
      ),
    );
  }
}
