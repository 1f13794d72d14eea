// SPDX-License-Identifier: Apache-2.0
/**
 * Finds the faults that one object shows by itself: a failed condition, an overdue renewal, or a missing address or
 * volume.
 */

import { objectText } from '../../../../base/domain/evidence/platform.ts';
import { timeText } from '../../../../base/domain/runtime/clock.ts';
import type { PlatformObject } from '../../../../kubernetes/objects/platform/platform-object.ts';
import { quotedEvent } from '../availability/finding.ts';
import { backendOf } from './backends.ts';
import { explained, type PlatformFinding, PROGRESS_MS, type View } from './finding.ts';

type Fault = Omit<PlatformFinding, 'object'>;
type Meaning = Pick<Fault, 'level' | 'impact' | 'fix'> & { readonly progressMs?: number };

const DEFAULT_MEANING: Meaning = {
  level: 'Degraded',
  impact: 'what it asks for may not be in effect',
  fix: 'correct what the condition names; its Events and the log of its controller say more',
};
/** The time allowed for kinds that become ready quickly. The default is longer, because cloud resources are slow. */
const QUICK_MS = 900_000;

/** What a failed condition means for each kind, where that differs from `DEFAULT_MEANING`. */
const MEANINGS: ReadonlyMap<string, Partial<Meaning>> = new Map(
  Object.entries<Partial<Meaning>>({
    APIService: {
      impact: 'calls to this API fail, and no namespace can be deleted',
      fix: 'repair the Service behind it. Delete the APIService only if its product was uninstalled: whatever uses its API stops working',
    },
    HorizontalPodAutoscaler: {
      level: 'AtRisk',
      impact: 'its workload is not scaled',
      fix: "check that its target exists, that the metrics API answers, and that each of the pods' containers has a request for the resource",
    },
    Certificate: { impact: 'clients may get no valid certificate', progressMs: QUICK_MS },
    ExternalSecret: { impact: 'its Secret is missing or out of date' },
    Gateway: { impact: 'its routes may get no requests', progressMs: QUICK_MS },
    GatewayClass: { progressMs: QUICK_MS },
    HTTPRoute: { impact: 'its requests may reach no pod' },
  }),
);

const failedCondition = (
  { ref, trouble, createdMs, needs }: PlatformObject,
  view: View,
): Fault | undefined => {
  if (trouble === undefined) return undefined;
  // A route with a broken backend is left to availability/routes.ts, which knows which backends matter.
  const isBrokenRoute =
    trouble.type === 'ResolvedRefs' &&
    view.state.routes
      .brokenIn(ref.namespace)
      .some(({ kind, name }) => kind === ref.kind && name === ref.name);
  if (isBrokenRoute) return undefined;
  const { progressMs = PROGRESS_MS, ...meaning } = {
    ...DEFAULT_MEANING,
    ...MEANINGS.get(ref.kind),
  };
  // An APIService fails if its Service has no Ready pod, which is then added to the message.
  const service = needs?.find(({ kind }) => kind === 'Service' && ref.kind === 'APIService');
  const { absence } = backendOf(service, view);
  const waits = { Failed: view.afterMs, Unclear: view.settleMs, Progressing: progressMs };
  // Some controllers, such as KEDA, put no time on a condition. A scan cannot wait to see whether it lasts, so it goes
  // by the age of the object.
  const isScan = view.changedAtMs !== undefined;
  const isUndated = trouble.sinceMs === null && trouble.state !== 'Progressing' && isScan;
  return {
    ...absence,
    ...meaning,
    reason: trouble.state === 'Progressing' ? 'ProgressOverdue' : 'ConditionFailed',
    message:
      absence && service
        ? `${trouble.text}; ${objectText(service)} ${absence.message}`
        : trouble.text,
    sinceMs: isUndated ? createdMs : trouble.sinceMs,
    isUndated,
    waitMs: Math.max(waits[trouble.state], absence?.waitMs ?? 0),
  };
};

/**
 * Finds a Certificate whose renewal is overdue. Its conditions do not show that: cert-manager leaves Ready at True
 * while a renewal hangs, at times beyond the expiry.
 */
const overdueRenewal = (
  { certificate, trouble }: PlatformObject,
  { nowMs }: View,
): Fault | undefined => {
  if (certificate === undefined) return undefined;
  const { renewalMs, expiryMs } = certificate;
  // A short-lived certificate is reported halfway between its renewal time and its expiry.
  const waitMs = Math.min(PROGRESS_MS, (expiryMs - renewalMs) / 2);
  if (nowMs < renewalMs + waitMs) return undefined;
  const hasExpired = nowMs >= expiryMs;
  return {
    reason: 'CertificateNotRenewed',
    message: `it ${hasExpired ? 'expired' : 'expires'} at ${timeText(expiryMs)}, and has not been renewed${trouble ? `; ${trouble.text}` : ''}`,
    level: hasExpired ? 'Failing' : 'AtRisk',
    impact: `clients ${hasExpired ? '' : 'will '}refuse it`,
    fix: 'check its issuer, its CertificateRequest and Challenges, and that cert-manager runs',
    sinceMs: hasExpired ? expiryMs : renewalMs,
    waitMs: 0,
  };
};

/** Finds a Pending claim that no pod uses, unless it only waits for its first pod. */
const pendingClaim = (
  { ref, pending, createdMs }: PlatformObject,
  view: View,
): Fault | undefined => {
  // A claim that a pod uses is reported with that pod.
  if (view.state.pods(ref.namespace).some(({ facts }) => facts.claims.includes(ref.name)))
    return undefined;
  const [event] = view.eventsOf(ref) ?? [];
  const className = pending?.className ?? '';
  const storageClass = view.objects.find(
    (each) => each.ref.kind === 'StorageClass' && each.ref.name === className,
  );
  // With the binding mode WaitForFirstConsumer, Pending is normal. The newest Event says so, or else the StorageClass.
  const waitsForPod = event ? event.reason.startsWith('WaitFor') : storageClass?.waitsForPod;
  if (waitsForPod) return undefined;
  const isClassKnown = view.hasStorageClasses && className !== '';
  let message = 'it is Pending';
  if (className !== '') message += `, with StorageClass ${className}`;
  if (isClassKnown && !storageClass) message += ', which does not exist';
  if (event) message += `: ${quotedEvent(event, () => view.withholds(ref))}`;
  return {
    reason: 'ClaimPending',
    message,
    level: 'AtRisk',
    impact: 'a pod that mounts it cannot start',
    fix: 'check that its StorageClass exists and its provisioner runs, or create a matching volume',
    sinceMs: createdMs,
    waitMs: event?.reason.includes('Failed') ? view.afterMs : view.settleMs,
    // Without an Event or a known class, nothing shows that this is a fault, so it is only noted.
    note: event || isClassKnown ? undefined : 'Pending claims that no pod uses',
  };
};

const NO_ADDRESS = {
  reason: 'NoAddress',
  level: 'Degraded',
  impact: 'no request reaches it through a load balancer',
} as const;

const missingAddress = ({ ref, pending, createdMs }: PlatformObject, view: View): Fault => {
  const event = view.eventsOf(ref)?.find(({ reason }) => /Fail|Error/.test(reason));
  const why = pending?.why ?? (event && quotedEvent(event, () => view.withholds(ref)));
  return {
    ...NO_ADDRESS,
    message: `it is of type LoadBalancer, and has no external address${why ? `: ${why}` : ''}`,
    fix: 'check that the cluster has a load balancer controller, and that this has a free address',
    // The type may have been changed a moment ago, so the age of the Service does not date the fault. A scan uses its
    // last change, and the operator counts from when it first sees it.
    sinceMs: view.changedAtMs ? Math.max(createdMs, view.changedAtMs(ref)) : null,
    waitMs: why ? view.afterMs : view.settleMs,
  };
};

/** Many ingress controllers publish no address, so an Ingress without one is reported only if its class is missing. */
const missingIngressClass = (
  { pending, createdMs }: PlatformObject,
  { objects, hasIngressClasses, afterMs }: View,
): Fault | undefined => {
  const className = pending?.className;
  if (!hasIngressClasses || !className) return undefined;
  if (objects.some(({ ref }) => ref.kind === 'IngressClass' && ref.name === className))
    return undefined;
  return {
    ...NO_ADDRESS,
    message: `its IngressClass ${className} does not exist, and no controller has given it an address`,
    fix: 'correct its ingressClassName, or install that controller',
    inspect: 'kubectl get ingressclasses',
    sinceMs: createdMs,
    isUndated: true,
    waitMs: afterMs,
  };
};

/** An HPA has no metrics while no pod of its target is Ready. That workload has its own finding. */
const scalesNothingReady = ({ trouble, needs = [] }: PlatformObject, { subjects }: View): boolean =>
  trouble?.type === 'ScalingActive' &&
  subjects.some(
    ({ workload, ready }) =>
      ready === 0 && needs.map(objectText).includes(objectText(workload.ref)),
  );

const faultOf = (object: PlatformObject, view: View): Fault | undefined => {
  const { ref, pending, deletion, node } = object;
  // Deletions and nodes have rules of their own.
  if (deletion || node || scalesNothingReady(object, view)) return undefined;
  // Only a Service, an Ingress or a claim can be `pending`: it waits for an address or a volume.
  if (pending === undefined) return overdueRenewal(object, view) ?? failedCondition(object, view);
  if (ref.kind === 'Service') return missingAddress(object, view);
  if (ref.kind === 'Ingress') return missingIngressClass(object, view);
  return pendingClaim(object, view);
};

/** Adds as victims the workloads that lack the Secret which the failed object should provide. */
const withVictims = (
  failure: PlatformFinding,
  secret: string | undefined,
  { subjects }: View,
): PlatformFinding => {
  if (secret === undefined) return failure;
  const { kind, namespace, name } = failure.object;
  const harmed = subjects.filter(
    ({ workload, finding }) =>
      workload.ref.namespace === namespace &&
      finding?.object?.kind === 'Secret' &&
      finding.object.name === secret,
  );
  if (harmed.length === 0) return failure;
  const forVictims = `${kind} ${name} does not provide Secret ${secret}`;
  return { ...failure, waitMs: 0, victims: harmed.map(explained), forVictims };
};

interface FailedObject {
  readonly object: PlatformObject;
  readonly finding: PlatformFinding;
}

/**
 * An attempt is an object that its owner creates to do one piece of work, such as the CertificateRequest of a
 * Certificate. The kinds in `MEANINGS` never count as attempts: an HPA, for example, may fail under a healthy owner.
 */
const isAttempt = ({ object, finding }: FailedObject): boolean =>
  Boolean(object.ownerUid && object.trouble) && !finding.victims && !MEANINGS.has(object.ref.kind);

/**
 * Returns a finding for each failed object. A failed attempt is not reported by itself if its owner is healthy, since
 * it is then history. If the owner has failed too, the newest attempt becomes a detail of the owner's finding.
 */
export const failedObjects = (view: View): readonly PlatformFinding[] => {
  const failed = view.objects.flatMap((object): readonly FailedObject[] => {
    const fault = faultOf(object, view);
    if (!fault) return [];
    const finding = { ...fault, object: object.ref, needs: object.needs };
    return [{ object, finding: withVictims(finding, object.secret, view) }];
  });
  const attemptsByOwner = Map.groupBy(failed.filter(isAttempt), ({ object }) => object.ownerUid);
  const attemptsOf = ({ ref }: PlatformObject): FailedObject[] =>
    (attemptsByOwner.get(ref.uid) ?? []).filter(
      ({ object }) => object.ref.namespace === ref.namespace && object.ref !== ref,
    );
  const owners = [
    ...view.objects.filter(({ isWell }) => isWell),
    ...failed.map(({ object }) => object),
  ];
  const covered = new Set(owners.flatMap(attemptsOf));
  return failed
    .filter((each) => !covered.has(each))
    .map(({ object, finding }) => {
      const [newest] = attemptsOf(object).sort((a, b) => b.object.createdMs - a.object.createdMs);
      if (newest === undefined) return finding;
      const { kind, name } = newest.object.ref;
      const message = `${finding.message}; of its ${kind} ${name}, ${newest.finding.message}`;
      return { ...finding, message, waitMs: Math.min(finding.waitMs, newest.finding.waitMs) };
    });
};
