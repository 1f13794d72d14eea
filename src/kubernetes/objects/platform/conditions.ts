// SPDX-License-Identifier: Apache-2.0
/** Reads the conditions of an object, also from the kinds that keep them elsewhere or have only a phase. */
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { messageOf } from '../message.ts';
import { MAX_STATUS_MESSAGE } from '../pod-trouble.ts';
import { at, listAt, textAt, timeAt } from '../raw-json.ts';
import { isCustomGroup } from './kinds.ts';

export interface Condition {
  readonly type: string;
  readonly status: string;
  readonly reason: string;
  readonly sinceMs: UnixMs | null;
  /** Its dialect has found it to be one, whatever its type. */
  readonly isFailure: boolean;
  readonly raw: unknown;
}

/** How a kind reports its health. */
export interface Dialect {
  /** The types that should be True, and those that should not. */
  readonly good: RegExp;
  readonly bad: RegExp;
  readonly read: (raw: object) => readonly unknown[];
}

const MAX_CONDITIONS = 128;
const IS_FAILURE = Symbol('failure');

const own = (raw: object) => listAt(raw, 'status', 'conditions');

const USUAL: Dialect = {
  good: /^(?:Ready|Available|Healthy|Synced|Reconciled)$/i,
  bad: /^(?:Stalled|Degraded|NotReady)$/,
  read: own,
};

const ofPhase = (failed: RegExp, field = 'phase'): Pick<Dialect, 'read'> => ({
  read: (raw) => {
    const [status = '', message] = [field, 'message'].map((each) => textAt(raw, 'status', each));
    const lastTransitionTime = at(raw, 'status', 'lastPhaseTransitionTime');
    return failed.test(status)
      ? [{ type: `its ${field}`, status, message, lastTransitionTime, [IS_FAILURE]: true }]
      : [];
  },
});

/** The record of one run stays failed, long after a later run has succeeded. */
const SINGLE_RUN_KIND =
  /(?:Run|Job|Task|Build|Test|Scan|Experiment|Backup|Restore|Snapshot|Migration|Request|Plan|Revision|^Workflow)$/;
const END_TIME = /^(?:complet|finish|stop|end)\w*(?:At|Time|Timestamp)$/;
const FAILURE = /^(?!Not?[A-Z])(?:\w*(?:Failed|Failure|Error)|ErrorPresent|Invalid|failed|error)$/;

/** A kind with none of the usual conditions is believed only where it says outright that it has failed. */
const ofUnknownKind = (raw: object): readonly unknown[] => {
  const all = own(raw);
  const isUsual = all.some((each) => USUAL.good.test(textAt(each, 'type')));
  const hasEnded = Object.keys(Object(at(raw, 'status'))).some((key) => END_TIME.test(key));
  if (isUsual || hasEnded || listAt(raw, 'metadata', 'ownerReferences').length > 0) return all;
  // Some controllers only append, so the last condition is the present one.
  const last = conditionsOf(raw)
    .toSorted((a, b) => (a.sinceMs ?? 0) - (b.sinceMs ?? 0))
    .at(-1);
  const hasFailed =
    last &&
    (FAILURE.test(last.type)
      ? last.status === 'True'
      : last.status === 'False' && FAILURE.test(last.reason) && !USUAL.bad.test(last.type));
  return hasFailed
    ? [{ ...Object(last.raw), [IS_FAILURE]: true }]
    : [...all, ...['phase', 'state'].flatMap((field) => ofPhase(FAILURE, field).read(raw))];
};

/** Argo CD lists a condition only while it holds. */
const ofApplication = (raw: object): readonly unknown[] => {
  const [health, sync] = ['health', 'operationState'].map((each) =>
    Object(at(raw, 'status', each)),
  );
  const hasFailed =
    ['Failed', 'Error'].includes(sync.phase) && at(raw, 'status', 'sync', 'status') !== 'Synced';
  return [
    ...own(raw),
    hasFailed && { type: 'SyncError', message: sync.message, lastTransitionTime: sync.finishedAt },
    { ...health, type: health.status },
  ].map((each) => ({ ...Object(each), status: 'True' }));
};

/** By kind and group, or by group. */
const DIALECTS: ReadonlyMap<string, Partial<Dialect>> = new Map(
  Object.entries<Partial<Dialect>>({
    // The others are those of the node problem detector and of EKS. Many more are True on a healthy node.
    'Node.': {
      good: /^(?:Kernel|Networking|Storage|ContainerRuntime)?Ready$/,
      bad: /^(?:(?:Memory|Disk|PID)Pressure|NetworkUnavailable|KernelDeadlock|ReadonlyFilesystem)$/,
    },
    'PersistentVolume.': ofPhase(/^Failed$/),
    'PersistentVolumeClaim.': {
      bad: /ResizeError$/,
      read: (raw) => [...own(raw), ...ofPhase(/^Lost$/).read(raw)],
    },
    'HorizontalPodAutoscaler.autoscaling': { good: /^(?:AbleToScale|ScalingActive)$/ },
    'gateway.networking.k8s.io': {
      good: /^(?:Accepted|Programmed|ResolvedRefs)$/,
      read: (raw) => [
        ...own(raw),
        ...['listeners', 'parents', 'ancestors']
          .flatMap((part) => listAt(raw, 'status', part))
          .flatMap((each) => listAt(each, 'conditions')),
      ],
    },
    'Application.argoproj.io': { bad: /Error$|^Degraded$/, read: ofApplication },
    'ApplicationSet.argoproj.io': { bad: /^ErrorOccurred$/ },
    'Certificate.cert-manager.io': { good: /^(?:Ready|Issuing)$/ },
    'Cluster.postgresql.cnpg.io': { good: /^(?:Ready|ContinuousArchiving|LastBackupSucceeded)$/ },
    'keda.sh': { bad: /^Fallback$/ },
    'pkg.crossplane.io': { good: /^(?:Installed|Healthy)$/ },
    'Subscription.operators.coreos.com': { bad: /Failed$/ },
    'RabbitmqCluster.rabbitmq.com': { good: /^(?:ClusterAvailable|ReconcileSuccess)$/ },
    'Elasticsearch.elasticsearch.k8s.elastic.co': ofPhase(/^red$/, 'health'),
    'BackupStorageLocation.velero.io': ofPhase(/^Unavailable$/),
    // A record of one attempt stays failed. What it was made for says whether that still matters.
    'Revision.serving.knative.dev': { read: () => [] },
    'autoscaling.internal.knative.dev': { read: () => [] },
    'ServerlessService.networking.internal.knative.dev': { read: () => [] },
  }),
);

export const dialectOf = (kind: string, group: string): Dialect => ({
  ...USUAL,
  ...(DIALECTS.get(`${kind}.${group}`) ??
    DIALECTS.get(group) ??
    (isCustomGroup(group) && !SINGLE_RUN_KIND.test(kind) && { read: ofUnknownKind })),
});

export const conditionsOf = (object: object, read = own): readonly Condition[] =>
  read(object)
    .slice(0, MAX_CONDITIONS)
    .map((raw) => ({
      type: textAt(raw, 'type').slice(0, 100),
      // YAML reads an unquoted False as a boolean.
      status:
        typeof at(raw, 'status') === 'boolean'
          ? at(raw, 'status')
            ? 'True'
            : 'False'
          : textAt(raw, 'status').slice(0, 100),
      reason: textAt(raw, 'reason').slice(0, 100),
      sinceMs: timeAt(raw, 'lastTransitionTime') ?? timeAt(raw, 'lastUpdateTime'),
      isFailure: IS_FAILURE in Object(raw),
      raw,
    }));

/** For example `Ready is False: Expired (the certificate has expired)`. */
export const conditionText = ({ type, status, reason, raw }: Condition): string => {
  const line = messageOf(raw)
    .slice(0, MAX_STATUS_MESSAGE)
    .toWellFormed()
    .replace(/\s+/g, ' ')
    .trim();
  return `${type} is ${status}${reason && `: ${reason}`}${line && ` (${line.replace(/\.$/, '')})`}`;
};
