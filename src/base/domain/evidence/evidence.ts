// SPDX-License-Identifier: Apache-2.0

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
  /** True: what a ClusterHealingPolicy of that name means for the namespace. */
  readonly ofCluster?: boolean;
  readonly trigger: string;
}

/** What only evidence about a whole workload has. */
export interface Symptom {
  /** When it began; `null`: nothing has. */
  readonly sinceMs: UnixMs | null;
  /** When the detector last saw harm. Missing: what it found, such as a full volume, lasts as long as it fires. */
  readonly harmSeenMs?: UnixMs;
  /** Requests are known to have failed until this time. An alarm itself may fire long after its fault. */
  readonly failingMs?: UnixMs;
  /** Of an all-clear: when the last fault ended, if the detector saw that. The proof of an end takes longer. */
  readonly endedMs?: UnixMs;
  /** A few traces that show it, in hex. */
  readonly traceIds: readonly string[];
  /** Where in the workload it shows: a statement, log pattern, pod template, volume or route. */
  readonly key?: string;
  /** Of an alert: its annotation `runbook_url`. */
  readonly runbookUrl?: string;
  /** The alerts that count for the workload, the one in the summary first. */
  readonly alerts?: readonly SeenAlert[];
  readonly ignoredAlerts?: readonly IgnoredAlert[];
  /** The detector finds nothing itself, but has not seen a fault end that an earlier process found. */
  readonly isRecalled?: true;
  /** It rests on requests that `actOnAllRequestSources` has not been set for, so every fix needs approval. */
  readonly isAdvisory?: true;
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
  /** Present: it is about the subject's whole workload, and the subject is where it shows most. */
  readonly symptom?: Symptom;
  /** Present while a deadlock fires. */
  readonly deadlock?: Deadlock;
  /** Present while the trigger `unavailable` fires. Without an affected pod, the subject's pod and container are empty. */
  readonly outage?: Outage;
  /** The deadlocks, livelocks, races or stale reads behind a symptom, the most important first. */
  readonly concurrency?: readonly ConcurrencyFinding[];
  /** The detector's class, for example `leak`, `warming`, `load-growth`. */
  readonly classification: string;
  /** Of the trigger `unavailable`: the latest changes, oldest first. */
  readonly replicas?: readonly {
    readonly time: string;
    readonly ready: number;
    readonly desired: number;
  }[];
  /** The telemetry of which none arrives, where that is why the class is `unknown`. */
  readonly lacks?: 'requests' | 'statements';
  /** True when the detector's own risk gate and confirmations are passed: the only kind that may lead to a plan. */
  readonly firing: boolean;
  /** Canonical name of what it was seen in. */
  readonly quantity: string;
  /** The fitted window. */
  readonly window: { readonly fromMs: UnixMs; readonly toMs: UnixMs };
  /** Time of the newest sample used. */
  readonly newestSampleMs: UnixMs;
  /** Observed interval between samples in ms, the median; used to judge freshness. */
  readonly sampleIntervalMs: number;
  readonly samples: number;
  /** One sentence for a person. */
  readonly summary: string;
  /** The fields of that sentence, if it reports a symptom of a workload. */
  readonly observed?: Observation;
  /** Named figures with the unit in the name; every number finite, except `Infinity` where the name ends in `TimeToOomMs`. */
  readonly measures: Readonly<Record<string, number>>;
}

/** The detector for a given text in logs. Clients can write into logs, so every fix for it alone needs approval. */
export const LOG_TEXT = 'LogText';

export const ADVISORY_TEXT =
  'its requests are known only from a proxy or a Prometheus client library, and the chart value actOnAllRequestSources is not set';

/** Tells that there is nothing any more. No confirmation is left: one round without a finding is no all-clear. */
export const hasCleared = ({ firing, classification, measures }: Evidence): boolean =>
  !firing && classification !== 'unknown' && (measures['confirmations'] ?? 0) === 0;

/** The class of a symptom that only the callers of a workload report. */
export const UNANSWERED = 'unanswered';

/** Such evidence never leads to an action: the fault may as well be in the callers, or in the network. */
export const isReportedByCallers = ({ classification }: Evidence): boolean =>
  classification === UNANSWERED;

/** The measure of such a symptom if the calls fail at once instead of hanging. */
export const REFUSED = { refused: 1 } as const;

/** A caller with a wrong address or port reports the same about a workload that is fine. */
export const isRefusedToCallers = (evidence: Evidence): boolean =>
  isReportedByCallers(evidence) && evidence.measures['refused'] === 1;

/** Names what evidence is about in maps: newer evidence of a trigger replaces the older with the same key. */
export const subjectKey = ({ subject, symptom }: Evidence): string =>
  symptom === undefined || subject.workload === null
    ? containerKey(subject.pod.uid, subject.container)
    : subject.workload.uid;

/** When the trouble began, as far as the evidence tells. */
export const beganAtMs = ({ symptom, window }: Evidence): UnixMs =>
  symptom?.sinceMs ?? window.fromMs;

/** Callers notice the end of a fault late, and retries and timeouts carry it on. */
export const AFTERMATH_MS = 45_000;

/** Whatever ended before the returned time cannot explain the failures of these symptoms. */
export const outlastedMs = (symptoms: readonly Pick<Evidence, 'symptom'>[]): UnixMs =>
  Math.max(...symptoms.flatMap(({ symptom }) => symptom?.failingMs ?? [])) - AFTERMATH_MS;

/** Evidence about a container has only its sentence. */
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
