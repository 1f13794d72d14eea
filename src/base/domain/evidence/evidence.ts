// SPDX-License-Identifier: Apache-2.0
/**
 * Evidence is what a detector reports about a container or a workload. The analysis worker produces it, and the main
 * thread opens Incidents and plans actions from it. Evidence about a whole workload is called a symptom.
 */

import { type ContainerRef, containerKey } from '../cluster/entity.ts';
import type { UnixMs } from '../runtime/clock.ts';
import { asClause } from '../text/format.ts';
import type { IgnoredAlert, SeenAlert } from './alert.ts';
import type { ConcurrencyFinding } from './concurrency.ts';
import type { Deadlock } from './deadlock.ts';
import type { Observation } from './observation.ts';
import type { Outage } from './outage.ts';

/** One trigger of one policy, as bound in the analysis worker. */
export interface TriggerRef {
  readonly policyUid: string;
  readonly policyNamespace: string;
  readonly policyName: string;
  /** True if the policy is the ClusterHealingPolicy of that name, as it applies to the namespace. */
  readonly ofCluster?: boolean;
  readonly trigger: string;
}

/** The fields that only evidence about a whole workload has. */
export interface Symptom {
  /** When the symptom began, or `null` if there is none. */
  readonly sinceMs: UnixMs | null;
  /** When the detector last saw harm. Missing if the harm, such as a full volume, lasts as long as the detector fires. */
  readonly harmSeenMs?: UnixMs;
  /** Requests are known to have failed until this time. An alarm itself may fire long after its fault. */
  readonly failingMs?: UnixMs;
  /** The failures have left a route of the workload without any good response. */
  readonly isTotal?: true;
  /** When nothing fires any more: the time at which the last fault ended, if seen. Confirming the end takes longer. */
  readonly endedMs?: UnixMs;
  /** A few traces that show it, in hex. */
  readonly traceIds: readonly string[];
  /** Where in the workload it shows: a statement, log pattern, pod template, volume or route. */
  readonly key?: string;
  /** For an alert: its annotation `runbook_url`. */
  readonly runbookUrl?: string;
  /** The alerts that count for the workload, the one in the summary first. */
  readonly alerts?: readonly SeenAlert[];
  readonly ignoredAlerts?: readonly IgnoredAlert[];
  /** An earlier operator process found the fault. The detector finds nothing now, but has not seen the fault end. */
  readonly isRecalled?: true;
}

/**
 * A detector's finding about a container or a workload. Plain data: it crosses threads. Evidence says what was
 * seen and how sure; whether to act is decided later, on other facts too.
 */
export interface Evidence {
  /** API name of the detector, for example `MemoryLeak`. */
  readonly detector: string;
  readonly trigger: TriggerRef;
  readonly subject: ContainerRef;
  /** Present if the evidence is about the whole workload. `subject` is then the container that shows it most. */
  readonly symptom?: Symptom;
  /** Present while a deadlock fires. */
  readonly deadlock?: Deadlock;
  /** Present while the trigger `unavailable` fires. Without an affected pod, the subject's pod and container are empty. */
  readonly outage?: Outage;
  /** The deadlocks, livelocks, races or stale reads behind a symptom, the most important first. */
  readonly concurrency?: readonly ConcurrencyFinding[];
  /** The detector's class, for example `leak`, `warming`, `load-growth`. */
  readonly classification: string;
  /** For the trigger `unavailable`: the latest changes in the number of replicas, oldest first. */
  readonly replicas?: readonly {
    readonly time: string;
    readonly ready: number;
    readonly desired: number;
  }[];
  /** Set if the class is `unknown` because this kind of telemetry does not arrive. */
  readonly lacks?: 'requests' | 'statements';
  /** True once the detector's thresholds and confirmations are passed. Only firing evidence can lead to a plan. */
  readonly firing: boolean;
  /** The canonical name of the quantity in which the finding was made. */
  readonly quantity: string;
  /** The fitted window. */
  readonly window: { readonly fromMs: UnixMs; readonly toMs: UnixMs };
  /** Time of the newest sample used. */
  readonly newestSampleMs: UnixMs;
  /** The median interval between samples. It decides whether the newest sample is still fresh. */
  readonly sampleIntervalMs: number;
  readonly samples: number;
  /** One sentence for users. */
  readonly summary: string;
  /** The fields of that sentence, if it reports a symptom of a workload. */
  readonly observed?: Observation;
  /** Named numbers, with the unit in the name. All are finite, except that a name ending in `TimeToOomMs` may have `Infinity`. */
  readonly measures: Readonly<Record<string, number>>;
}

/** The detector that searches logs for a given text. Clients can write into logs, so a fix that rests on it alone needs approval. */
export const LOG_TEXT = 'LogText';

/** Returns whether the finding is over. One quiet evaluation is not enough: the count of confirmations must be 0 too. */
export const hasCleared = ({ firing, classification, measures }: Evidence): boolean =>
  !firing && classification !== 'unknown' && (measures['confirmations'] ?? 0) === 0;

/** The class of a symptom that only the callers of a workload report. */
export const UNANSWERED = 'unanswered';

/** Evidence from callers alone never leads to an action, because the fault may be in the callers or in the network. */
export const isReportedByCallers = ({ classification }: Evidence): boolean =>
  classification === UNANSWERED;

/** The measure in the evidence of a trigger with `reportOnly`. */
export const REPORT_ONLY = { reportOnly: 1 } as const;

/** No diagnosis and no action may depend on such evidence. */
export const isReportOnly = ({ measures }: Evidence): boolean => measures['reportOnly'] === 1;

/** The measure that an {@link UNANSWERED} symptom has if the calls fail at once instead of hanging. */
export const REFUSED = { refused: 1 } as const;

/** Returns whether callers report refused calls. The workload may be fine, if the callers use a wrong address or port. */
export const isRefusedToCallers = (evidence: Evidence): boolean =>
  isReportedByCallers(evidence) && evidence.measures['refused'] === 1;

/** Returns the key of the container or workload that evidence is about. Newer evidence of a trigger replaces older. */
export const subjectKey = ({ subject, symptom }: Evidence): string =>
  symptom === undefined || subject.workload === null
    ? containerKey(subject.pod.uid, subject.container)
    : subject.workload.uid;

/** Returns whether a symptom is only a text in a log, which any client may have caused. */
export const isLogText = ({ detector }: Pick<Evidence, 'detector'>): boolean =>
  detector === LOG_TEXT || detector === 'NewLogPattern';

/** Returns when the failure began, as far as the evidence shows. */
export const beganAtMs = ({ symptom, window }: Evidence): UnixMs =>
  symptom?.sinceMs ?? window.fromMs;

/** How long requests can go on failing after a fault has ended, because of retries and timeouts. */
export const AFTERMATH_MS = 45_000;

/** Returns a time that the failures have outlasted: whatever ended before that time cannot explain them. */
export const outlastedMs = (symptoms: readonly Pick<Evidence, 'symptom'>[]): UnixMs =>
  Math.max(...symptoms.flatMap(({ symptom }) => symptom?.failingMs ?? [])) - AFTERMATH_MS;

/** Returns whether requests have been seen to work for a while, although their alarm still fires. */
export const haveFailuresEnded = ({
  symptom,
  newestSampleMs,
  sampleIntervalMs,
}: Evidence): boolean =>
  symptom?.failingMs !== undefined &&
  Math.max(symptom.failingMs, symptom.harmSeenMs ?? 0) <
    newestSampleMs - sampleIntervalMs - AFTERMATH_MS;

/** Returns the fields of the evidence's summary. Evidence about a container has none, so they are made from the summary. */
export const observationIn = ({
  observed,
  subject,
  summary,
  detector,
  classification,
}: Evidence): Observation =>
  observed ?? {
    subject: (subject.workload ?? subject.pod).name,
    fact: asClause(summary),
    type: 'Other',
    topic: `${detector} ${classification}`,
  };
