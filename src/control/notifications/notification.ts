// SPDX-License-Identifier: Apache-2.0
/**
 * A notification about one problem, and how a format turns it into a request. A problem is everything that one
 * policy finds wrong with one workload: seven leaking pods are one.
 *
 * A format is pure. It must escape all text that comes from users, such as names, messages and detector summaries.
 */

import type {
  AlertKind,
  DecisionResult,
  IncidentOutcome,
  IncidentStatus,
  News,
  Update,
} from '../../api/incident.ts';
import type { StoredFinding } from '../../api/incident-concurrency.ts';
import type { IncidentDiagnosis } from '../../api/incident-diagnosis.ts';
import type { IncidentInvestigation } from '../../api/incident-investigation.ts';
import type { IncidentSource } from '../../api/incident-source.ts';
import type { ImpactLevel } from '../../base/domain/diagnosis/impact-level.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { Decision } from '../../kubernetes/objects/approval-request.ts';
import type { Escalation } from './escalations.ts';
import type { Severity } from './routing.ts';

/** An action that waits for approval. */
export interface ApprovalPrompt {
  readonly action: string;
  /** What it would do, such as `restart of pod web-1`. */
  readonly what: string;
  /** What follows an approval, if the four lines do not say it. */
  readonly effect?: string;
  /** What to check before approving. */
  readonly warnings?: readonly string[];
  /** The request in the console. */
  readonly link?: string;
  /** When the request expires. */
  readonly until: string;
  /** Until when an approval is expected to prevent the failure, if that is known. */
  readonly decideBy?: string;
  /** Alternative commands. The first needs the kubectl plugin. */
  readonly approve: readonly string[];
  readonly reject: readonly string[];
}

/** An approval or a rejection, and what came of it. */
export interface NotifiedDecision {
  readonly decision: Decision;
  readonly approver: string;
  /** The approver's own words; may be empty. */
  readonly reason: string;
  readonly what: string;
  readonly result: DecisionResult;
  /** The result in words. */
  readonly outcome: string;
}

/** What to revert in Git. It leaves out commit messages, and values of the template that may be secret. */
export interface NotifiedSource
  extends Omit<IncidentSource, 'changes' | 'patch' | 'commits' | 'files'> {
  /** How to undo each change of the pod template. */
  readonly changes: readonly string[];
}

/** One notification. The webhook format sends these field names as JSON keys. */
export interface Notification {
  /** The same in all notifications about one problem. */
  readonly id: string;
  readonly news: Exclude<News | Update, 'Spread'>;
  /** Set while a person is needed. */
  readonly escalation?: Escalation;
  /** Of the problem now, not of this message. */
  readonly severity: Severity;
  readonly impactLevel: ImpactLevel;
  /** The Incident in the console, with its request if exactly one is pending. */
  readonly link?: string;
  /** The alert's runbook, if the receiver lists its host. */
  readonly runbookLink?: string;
  /** A sample from `notify --test`: nothing is wrong. */
  readonly isTest?: boolean;
  /** Name of the cluster; empty if none is configured. */
  readonly cluster: string;
  readonly namespace: string;
  readonly workload: { readonly kind: string; readonly name: string };
  /** Kind and name of the object that detected the problem, such as `HealingPolicy leaks`. */
  readonly foundBy: string;
  readonly cause: string;
  /** The problem, named by its cause. */
  readonly headline: string;
  /** The four lines: what is wrong, what it has done, what was done about it, and what to do. */
  readonly summary: string;
  readonly impact: string;
  readonly response: string;
  readonly todo: string;
  /** What the workload or Kubernetes says, unless `summary` has it. */
  readonly error?: string | undefined;
  /** The other workloads with symptoms, as `NAMESPACE/NAME`. */
  readonly affected?: readonly string[];
  /** How many those are in the Incident's namespace, if `affected` may lack some. */
  readonly affectedWorkloads?: number;
  /** Errors in the logs of running pods. Only a receiver with `quoteLogs` gets the `line`. */
  readonly logged?: readonly Pick<
    IncidentInvestigation['errors'][number],
    'workload' | 'history' | 'errorClass' | 'line'
  >[];
  /** What a model has proposed. It may repeat a log, so only a receiver with `quoteLogs` gets its `words`. */
  readonly proposal?: { readonly lead: string; readonly words?: string };
  /** Commands that belong to `todo`, except those in `questions`. */
  readonly commands: readonly string[];
  /** Evidence that the four lines do not have. */
  readonly evidence: readonly string[];
  /** Counted since the Incident was opened. */
  readonly oomKills?: number;
  readonly crashes?: number;
  /** How a resolved problem ended. */
  readonly outcome?: IncidentOutcome;
  readonly outcomeDoubt?: IncidentStatus['outcomeDoubt'];
  /** The root cause and the affected workloads. */
  readonly diagnosis?: IncidentDiagnosis;
  /** Deadlocks, livelocks, races and stale reads. */
  readonly concurrency?: readonly StoredFinding[];
  /** Set for a bad release from Flux or Argo CD. */
  readonly source?: NotifiedSource;
  /** The reason and the message of the Incident. */
  readonly doing: string;
  readonly pods: readonly string[];
  readonly incidents: readonly string[];
  /** The problem was resolved within the last hours and has recurred. */
  readonly isBack: boolean;
  readonly startedAtMs: UnixMs;
  /** `null` while the problem lasts. */
  readonly endedAtMs: UnixMs | null;
  readonly questions: readonly ApprovalPrompt[];
  /** Those that are new to the receiver, or have a new result; oldest first. */
  readonly decisions?: readonly NotifiedDecision[];
  /** For a format with alerts: those that fire and those that just ended. */
  readonly alerts?: readonly {
    readonly kind: AlertKind;
    readonly endedAtMs: UnixMs | null;
    readonly severity: Severity;
  }[];
}

/** Where a receiver is reached. */
export interface ReceiverAddress {
  readonly url: string;
  /** Value of the header `Authorization`. */
  readonly authorization?: string | undefined;
  /** For the Slack web API. */
  readonly channel?: string | undefined;
  /** For Alertmanager, whose usual routes page only for `critical`. */
  readonly errorAsCritical?: boolean | undefined;
  /** For PagerDuty. */
  readonly routingKey?: string | undefined;
}

/** The HTTP request for a notification: a POST with a JSON body. */
export interface Post {
  readonly url: string;
  readonly authorization?: string | undefined;
  readonly body: unknown;
  /** Send it to every address of the host. It counts as delivered if one accepts it. */
  readonly toEveryAddress?: boolean;
  /** If set, a refusal quotes the response, without these secrets. Only for a test: tenants read other failures. */
  readonly quoteWithout?: readonly string[];
}

/** The result of a request. */
export type PostReply =
  | { readonly kind: 'taken'; readonly body: string; readonly status?: number }
  | {
      readonly kind: 'failed';
      /** Never contains the URL, and text from the receiver only with `quoteWithout`. */
      readonly message: string;
      readonly retryAfterMs: number | null;
      /** Missing if there was no response. */
      readonly status?: number;
    };

/** How fast a receiver takes messages. */
export interface RateLimit {
  /** Time between two messages in the long run. */
  readonly gapMs: number;
  /** How many may be sent at once after a quiet time. */
  readonly burst: number;
  /** How long nothing is sent after a 429 without Retry-After. */
  readonly pauseMs?: number;
}

/** One notification format. */
export interface NotificationFormat {
  /** @param thread what {@link NotificationFormat.threadOf} returned for the first message of the problem, or empty. For a pager, the key of the alert. */
  post(notification: Notification, address: ReceiverAddress, thread: string, nowMs: UnixMs): Post;
  /** Returns what an address lacks, without quoting any of its values; `null` if it is valid. */
  validate?(address: ReceiverAddress): string | null;
  /** Reads the thread id from a successful response. Throws if the body reports an error. */
  threadOf?(body: string): string;
  /** How often alerts are sent again, for a receiver that lets them expire. */
  readonly renewEveryMs?: number;
  readonly rate?: RateLimit;
  /** HTTP statuses after which the same message would be refused again. */
  readonly finalStatuses?: readonly number[];
  /** The receiver keeps an alert open until it is resolved. So that is sent as soon as the Incident ends, and never given up. */
  readonly isPager?: boolean;
}
