// SPDX-License-Identifier: Apache-2.0
/**
 * The labels and annotations ("marks") that users set to restrict Homeostat, and those that Homeostat sets itself. A
 * typing mistake always restricts more, never less: `protected: "True"` protects, and `max-mode: auto` only observes.
 */

/** Labels or annotations of one object. */
export type Marks = Readonly<Record<string, string>>;

/**
 * Namespace annotation: no policy acts in this namespace. On the operator's own namespace, no policy acts anywhere.
 * Any value but `false` freezes, so users can write their name and reason into it.
 */
export const FREEZE = 'homeostat.dev/freeze';
/** Label or annotation of a pod, workload or namespace: never act on it. Any value but `false` protects. */
export const PROTECTED = 'homeostat.dev/protected';
/** Annotation of a pod, workload or namespace: never act on it. Any value but `enabled` counts as `disabled`. */
export const HEAL = 'homeostat.dev/heal';
/** Annotation of a workload or its template: this release is never rolled back. Any value but `false` counts. */
export const NO_ROLLBACK = 'homeostat.dev/no-rollback';
/** Label or annotation of a pod, workload or namespace: its errors are shown by class alone. Any value but `false` counts. */
export const NO_LOG_QUOTES = 'homeostat.dev/no-log-quotes';
/** Namespace annotation: with exactly `true`, the operator sends case files of this namespace to its model endpoint. */
export const ASK_MODEL = 'homeostat.dev/ask-model';
/** Annotation of a pod: growth of its containers up to this amount of memory is no leak. */
export const EXPECTED_MEMORY = 'homeostat.dev/expected-memory' as const;
/** Annotation of a workload: the queues that it consumes, by name or as `metric{label="value"}`, separated by commas. */
export const QUEUE = 'homeostat.dev/queue';
/** Namespace annotation: the other namespaces whose workloads may name the queues of its brokers, or `*`. */
export const QUEUE_READERS = 'homeostat.dev/queue-readers';
/**
 * Annotation of a policy that is older than the admission policy that checks waivers. The policy's waivers count if the
 * value is the uid of that admission policy's binding.
 */
export const WAIVERS_CONFIRMED = 'homeostat.dev/waivers-confirmed';
/** Annotation that the chart sets on that binding: the name, namespaces and spec of the chart's own policy, as JSON. */
export const CHART_POLICY = 'homeostat.dev/chart-policy';
/** Annotation of a suspended CronJob: with exactly `Approve` or `Auto`, the highest mode in which a rule may run it. */
export const RUNBOOK = 'homeostat.dev/runbook';
/** Annotation of a runbook: the name of the CronJob whose work it does, so that its Job counts as a run of that. */
export const RERUN_OF = 'homeostat.dev/rerun-of';
/** Annotation that we set on a pod template to restart its pods. Its value names the HealingAction. */
export const RESTARTED_BY = 'homeostat.dev/restarted-by';
/** Namespace annotation: the most powerful mode that policies of this namespace may have. */
export const MAX_MODE = 'homeostat.dev/max-mode';

/**
 * Annotation that we set on a pod that we took out of its ReplicaSet. It has the HealingAction, the deadline for
 * deciding on the pod, and the previous values.
 */
export const RELEASED = 'homeostat.dev/released';

/** Annotation that we set on an autoscaler whose minimum we have raised. It has the previous minimum and the end time. */
export const FLOOR = 'homeostat.dev/floor';
/** Label that we set together with {@link FLOOR}, so that all such autoscalers can be listed. */
export const HELD = 'homeostat.dev/held';

/** Annotation in which kube-downscaler, py-kube-downscaler and GoKubeDownscaler keep the value that they will restore. */
export const DOWNSCALER_SAVED = 'downscaler/original-replicas';

/** Label that we set on a workload that Flux skips for us. Its value is the name of the HealingAction. */
export const SUSPENDED_BY = 'homeostat.dev/suspended-by';
/** Prefix of an annotation that we set on an Argo CD Application whose automated sync we removed. The HealingAction's name follows. */
export const SUSPENDED_PREFIX = 'suspended.homeostat.dev/';
/** Annotation that an uninstall leaves on an object whose sync stays suspended. It has the command that resumes. */
export const STILL_SUSPENDED = 'homeostat.dev/still-suspended';

/** Label that users set to `"true"` in the pod template of a quorum group, and select in its Service for clients. */
export const SERVING = 'homeostat.dev/serving';
/** The value of {@link SERVING} while we keep clients off the pod. We never change a value that someone else has set. */
export const WITHDRAWN = 'withdrawn';

/** Karpenter's annotation on a pod: `true`, or a duration from the pod's start. */
export const DO_NOT_DISRUPT = 'karpenter.sh/do-not-disrupt';

/** Namespaces of Kubernetes itself. */
const SYSTEM_NAMESPACES: ReadonlySet<string> = new Set([
  'kube-system',
  'kube-public',
  'kube-node-lease',
]);

/** Where OpenShift and GKE run their own components, such as the router and the API server. */
const PROVIDER_PREFIXES = ['openshift-', 'gke-managed-'];

/** A namespace of Kubernetes, or our own. A ClusterHealingPolicy does not select it by default. */
export const isSystemNamespace = (namespace: string, operatorNamespace: string): boolean =>
  SYSTEM_NAMESPACES.has(namespace) || namespace === operatorNamespace;

/** The operator's settings that decide where it may act. */
export interface NamespaceSettings {
  readonly operatorNamespace: string;
  readonly allowedProviderNamespaces?: readonly string[] | undefined;
}

export const isProviderNamespace = (namespace: string): boolean =>
  PROVIDER_PREFIXES.some((prefix) => namespace.startsWith(prefix));

/** Nothing acts in such a namespace, whatever a policy says. Its workloads may still get Incidents. */
export const isNeverHealed = (namespace: string, settings: NamespaceSettings): boolean =>
  isSystemNamespace(namespace, settings.operatorNamespace) ||
  (isProviderNamespace(namespace) && !settings.allowedProviderNamespaces?.includes(namespace));

/** Returns whether a mark is present with any value but `false`. */
export const isMarked = (marks: Marks, name: string): boolean => {
  const value = Object.hasOwn(marks, name) ? marks[name] : undefined;
  return value !== undefined && value !== 'false';
};

const MAX_FREEZE_TEXT = 200;

/** Returns the value of {@link FREEZE} in quotes, for a message, or `null` if nothing is frozen. */
export const freezeWords = (annotations: Marks): string | null =>
  isMarked(annotations, FREEZE)
    ? JSON.stringify(annotations[FREEZE]?.slice(0, MAX_FREEZE_TEXT))
    : null;

/** Returns whether {@link HEAL} is present with any value but `enabled`. */
export const isHealingDisabled = (annotations: Marks): boolean =>
  Object.hasOwn(annotations, HEAL) && annotations[HEAL] !== 'enabled';

/** Names the mark that forbids actions on an object, for a message. Returns `null` if there is none. */
export const protectingMark = (object: {
  readonly labels: Marks;
  readonly annotations: Marks;
}): string | null => {
  if (isMarked(object.labels, PROTECTED)) return `the label \`${PROTECTED}\``;
  if (isMarked(object.annotations, PROTECTED)) return `the annotation \`${PROTECTED}\``;
  return isHealingDisabled(object.annotations)
    ? `the annotation \`${HEAL}\` with a value other than \`enabled\``
    : null;
};

export const forbidsLogQuotes = (object: {
  readonly labels: Marks;
  readonly annotations: Marks;
}): boolean =>
  isMarked(object.labels, NO_LOG_QUOTES) || isMarked(object.annotations, NO_LOG_QUOTES);

/** Label of a runbook's Job, with the name of its HealingAction. */
export const STARTED_BY = 'homeostat.dev/started-by';
