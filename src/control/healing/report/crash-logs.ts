// SPDX-License-Identifier: Apache-2.0
/**
 * Builds `status.crashLog`: the last log line of a container that has crashed. The reporter calls `of` in each pass.
 *
 * A workload can log anything, so no decision reads this field. The line is not part of the summary either, and so stays
 * out of notifications and pull requests. Logs are read in the background, because a node may be unreachable.
 */

import type { Incident } from '../../../api/incident.ts';
import type { CrashLog } from '../../../api/incident-crash.ts';
import { FairMap } from '../../../base/domain/runtime/bounded-cache.ts';
import { type MonoMs, timeText, type UnixMs } from '../../../base/domain/runtime/clock.ts';
import { oncePer } from '../../../base/domain/runtime/once-per.ts';
import { classOfLine, endingLine, quoteOf } from '../../../base/domain/telemetry/log-text.ts';
import { isErrorClass } from '../../../base/domain/telemetry/logs/error-classes.ts';
import { onsetOf } from '../../../kubernetes/objects/plot-query.ts';
import type { ObservedPod } from '../../../kubernetes/objects/pod-facts.ts';
import { crashingContainers } from '../detect/availability/crashing-containers.ts';
import { withholdsIn } from '../detect/investigate/withheld.ts';
import type { HealingPorts } from '../ports.ts';

const MAX_INCIDENTS = 1_024;
const INTERVAL_MS = 60_000;
/** The kubelet has no log for a moment while it replaces a container. */
const FIRST_RETRY_MS = 5_000;
/** The first crash comes a little before its symptoms. */
const EARLY_MS = 30_000;

/** Lists the containers of a pod that have crashed since a time. A container that was killed did not log why. */
const crashesOf = (pod: ObservedPod, sinceMs: UnixMs) =>
  crashingContainers(pod).flatMap(({ name, startedAtMs, lastTermination: end }) => {
    if (end === null || end.finishedAtMs < sinceMs) return [];
    if (end.reason === 'OOMKilled' || end.isStopped) return [];
    return {
      pod: pod.facts.name,
      container: name,
      time: timeText(end.finishedAtMs),
      // If the container has started again or waits to, the kubelet serves the log of the crash as the "previous" log.
      previous: startedAtMs !== null || pod.obstacle?.container === name,
    };
  });

type Crash = ReturnType<typeof crashesOf>[number];

interface Entry {
  /** When a log may be read again. */
  readonly dueMs: MonoMs;
  /** The line as it was logged. It may contain user data, so it stays in memory, and only a quote is stored. */
  readonly raw: CrashLog | undefined;
  /** The workload forbids quotes of its logs. This is remembered, because the workload may be deleted. */
  isWithheld: boolean;
}

const quoted = oncePer((crash: CrashLog): CrashLog => ({ ...crash, line: quoteOf(crash.line) }));

/** Replaces the line with its error class. A stored line may be a class already. */
const classAlone = (crash: CrashLog): CrashLog | undefined => {
  const line = isErrorClass(crash.line) ? crash.line : classOfLine(crash.line);
  return line && { ...crash, line };
};

export class CrashLogs {
  readonly #ports: HealingPorts;
  /** By the uid of the Incident. */
  readonly #entries = new FairMap<Entry>(MAX_INCIDENTS);
  /** Each namespace reads one log at a time. */
  readonly #reading = new Set<string>();

  constructor(ports: HealingPorts) {
    this.#ports = ports;
  }

  /**
   * Returns the newest line that is known: as a quote or, if the workload forbids quotes, only as its error class. It
   * also starts to read the log of a newer crash, and remembers that quotes are forbidden.
   */
  of(incident: Incident): CrashLog | undefined {
    const newest = this.#newestAndRefresh(incident);
    if (newest === undefined) return undefined;
    const entry = this.#entries.get(incident.metadata.uid);
    const isWithheld = entry?.isWithheld || this.#withholds(incident);
    if (entry) entry.isWithheld = isWithheld;
    if (isWithheld) return classAlone(newest);
    // A line from the stored status is a quote already.
    return newest === entry?.raw ? quoted(newest) : newest;
  }

  #withholds({ metadata: { namespace }, spec }: Incident): boolean {
    return withholdsIn(this.#ports.state)({ ...spec.subject.workload, namespace });
  }

  /** Returns the newest known line of this fault, and starts a read in the background if one is due. */
  #newestAndRefresh(incident: Incident): CrashLog | undefined {
    const { state, clock, readLog } = this.#ports;
    if (readLog === undefined) return undefined;
    const { namespace, uid } = incident.metadata;
    const entry = this.#entries.get(uid);
    const sinceMs = onsetOf(incident) - EARLY_MS;
    const last = entry?.raw ?? incident.status?.crashLog;
    const known = last && Date.parse(last.time) >= sinceMs ? last : undefined;
    if (this.#reading.has(namespace) || (entry && clock.monoMs() < entry.dueMs)) return known;

    const [crash] = state
      .podsOf(incident.spec.subject.workload.uid)
      .filter(({ facts }) => facts.namespace === namespace && !facts.deleting)
      .flatMap((pod) => crashesOf(pod, sinceMs))
      .sort((a, b) => b.time.localeCompare(a.time));
    if (crash === undefined) return known;
    if (!known || crash.time > known.time) this.#startReading(incident, crash, entry);
    return known;
  }

  #startReading(
    incident: Incident,
    { pod, container, time, previous }: Crash,
    entry: Entry | undefined,
  ): void {
    const { clock, readLog, log } = this.#ports;
    if (readLog === undefined) return;
    const { namespace, uid } = incident.metadata;
    const isWithheld = this.#withholds(incident);
    this.#reading.add(namespace);
    void readLog({ namespace, pod, container, previous })
      .catch((error) => {
        // Only the first failure for an Incident is a warning, since the read is repeated.
        log[entry ? 'debug' : 'warn']('cannot read the log of a crashed container', {
          entity: `${namespace}/${pod}`,
          error: String(error),
        });
        return [];
      })
      .then((lines) => {
        const line = endingLine(lines);
        this.#reading.delete(namespace);
        this.#entries.set(namespace, uid, {
          // Only a first read that has found no line is retried soon.
          dueMs: clock.monoMs() + (line || entry ? INTERVAL_MS : FIRST_RETRY_MS),
          raw: line ? { pod, container, time, line } : entry?.raw,
          isWithheld,
        });
      });
  }
}
