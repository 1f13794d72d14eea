// SPDX-License-Identifier: Apache-2.0
/**
 * Builds `status.crashLog`. A workload can log anything, so no decision reads it. No pass waits for a log either: its
 * node may be unreachable. The line is not part of the summary, and so stays out of notifications and pull requests.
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

/** A container that was killed did not log why. */
const crashesOf = (pod: ObservedPod, sinceMs: UnixMs) =>
  crashingContainers(pod).flatMap(({ name, startedAtMs, lastTermination: end }) =>
    end === null || end.finishedAtMs < sinceMs || end.reason === 'OOMKilled' || end.isStopped
      ? []
      : {
          pod: pod.facts.name,
          container: name,
          time: timeText(end.finishedAtMs),
          previous: startedAtMs !== null || pod.obstacle?.container === name,
        },
  );

interface Entry {
  readonly dueMs: MonoMs;
  /** The line still has its data, and stays in memory. */
  readonly found: CrashLog | undefined;
  /** Remembered, because the mark goes with its workload. */
  isWithheld: boolean;
}

const quoted = oncePer((crash: CrashLog): CrashLog => ({ ...crash, line: quoteOf(crash.line) }));

/** A stored line may be a class already. */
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

  lineWithData(incidentUid: string): CrashLog | undefined {
    return this.#entries.get(incidentUid)?.found;
  }

  /** Quotes the newest line that is known, and starts to read that of a newer crash. */
  of(incident: Incident): CrashLog | undefined {
    const found = this.#newest(incident);
    if (found === undefined) return undefined;
    const entry = this.#entries.get(incident.metadata.uid);
    const isWithheld = entry?.isWithheld || this.#withholds(incident);
    if (entry) entry.isWithheld = isWithheld;
    if (isWithheld) return classAlone(found);
    return found === entry?.found ? quoted(found) : found;
  }

  #withholds({ metadata: { namespace }, spec }: Incident): boolean {
    return withholdsIn(this.#ports.state)({ ...spec.subject.workload, namespace });
  }

  #newest(incident: Incident): CrashLog | undefined {
    const { state, clock, readLog } = this.#ports;
    if (readLog === undefined) return undefined;
    const [{ namespace, uid }, { spec, status }] = [incident.metadata, incident];
    const [entry, sinceMs] = [this.#entries.get(uid), onsetOf(incident) - EARLY_MS];
    const known = entry?.found ?? status?.crashLog;
    const found = known && Date.parse(known.time) >= sinceMs ? known : undefined;
    if (this.#reading.has(namespace) || (entry && clock.monoMs() < entry.dueMs)) return found;
    const [crash] = state
      .podsOf(spec.subject.workload.uid)
      .filter(({ facts }) => facts.namespace === namespace && !facts.deleting)
      .flatMap((pod) => crashesOf(pod, sinceMs))
      .sort((a, b) => b.time.localeCompare(a.time));
    // After a restart of the operator the log is read again, as the stored quote may lack what decisions need.
    if (crash === undefined || (entry && found && crash.time <= found.time)) return found;
    const isWithheld = this.#withholds(incident);
    const { pod, container, time, previous } = crash;
    this.#reading.add(namespace);
    void readLog({ namespace, pod, container, previous })
      .catch((error) => {
        this.#ports.log[entry ? 'debug' : 'warn']('cannot read the log of a crashed container', {
          entity: `${namespace}/${pod}`,
          error: String(error),
        });
        return [];
      })
      .then((lines) => {
        const line = endingLine(lines);
        this.#reading.delete(namespace);
        this.#entries.set(namespace, uid, {
          dueMs: clock.monoMs() + (line || entry ? INTERVAL_MS : FIRST_RETRY_MS),
          found: line ? { pod, container, time, line } : entry?.found,
          isWithheld,
        });
      });
    return found;
  }
}
