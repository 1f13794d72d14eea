// SPDX-License-Identifier: Apache-2.0
/** What one object shows by itself: a condition that has lasted, an overdue renewal, or a missing address or volume. Pure. */

import { objectText } from '../../../../base/domain/evidence/platform.ts';
import { timeText } from '../../../../base/domain/runtime/clock.ts';
import type { PlatformObject } from '../../../../kubernetes/objects/platform/platform-object.ts';
import { quoted } from '../availability/finding.ts';
import { backendOf } from './backends.ts';
import { explained, type PlatformFinding, PROGRESS_MS, type View } from './finding.ts';

type Found = Omit<PlatformFinding, 'object'>;
type Meaning = Pick<Found, 'level' | 'impact' | 'fix'> & { readonly progressMs?: number };

const USUAL: Meaning = {
  level: 'Degraded',
  impact: 'what it asks for may not be in effect',
  fix: 'correct what the condition names; its Events and the log of its controller say more',
};
/** A cloud resource may take most of an hour, but a certificate or a listener does not. */
const QUICK_MS = 900_000;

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

const ofCondition = (
  { ref, trouble, createdMs, needs }: PlatformObject,
  view: View,
): Found | undefined => {
  if (trouble === undefined) return undefined;
  // The rule for routes knows which backends matter.
  if (
    trouble.type === 'ResolvedRefs' &&
    view.state.routes
      .brokenIn(ref.namespace)
      .some(({ kind, name }) => kind === ref.kind && name === ref.name)
  )
    return undefined;
  const { progressMs = PROGRESS_MS, ...meaning } = { ...USUAL, ...MEANINGS.get(ref.kind) };
  const service = needs?.find(({ kind }) => kind === 'Service' && ref.kind === 'APIService');
  const { absence } = backendOf(service, view);
  const waits = { Failed: view.afterMs, Unclear: view.settleMs, Progressing: progressMs };
  // KEDA dates no condition. A scan cannot wait, so it goes by the age of the object.
  const isUndated =
    trouble.sinceMs === null && trouble.state !== 'Progressing' && view.changedAtMs !== undefined;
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

/** cert-manager leaves Ready at True while a renewal hangs, at times beyond the expiry. */
const ofRenewal = (
  { certificate, trouble }: PlatformObject,
  { nowMs }: View,
): Found | undefined => {
  if (certificate === undefined) return undefined;
  const { renewalMs, expiryMs } = certificate;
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

const ofClaim = ({ ref, pending, createdMs }: PlatformObject, view: View): Found | undefined => {
  // The finding of a pod has its claim.
  if (view.state.pods(ref.namespace).some(({ facts }) => facts.claims.includes(ref.name)))
    return undefined;
  const [event] = view.eventsOf(ref) ?? [];
  const className = pending?.className ?? '';
  const own = view.objects.find(
    (each) => each.ref.kind === 'StorageClass' && each.ref.name === className,
  );
  if (event ? event.reason.startsWith('WaitFor') : own?.waitsForPod) return undefined;
  const isClassKnown = view.hasStorageClasses && className !== '';
  const ofClass = `, with StorageClass ${className}${isClassKnown && !own ? ', which does not exist' : ''}`;
  return {
    reason: 'ClaimPending',
    message: `it is Pending${className && ofClass}${event ? `: ${quoted(event)}` : ''}`,
    level: 'AtRisk',
    impact: 'a pod that mounts it cannot start',
    fix: 'check that its StorageClass exists and its provisioner runs, or create a matching volume',
    sinceMs: createdMs,
    waitMs: event?.reason.includes('Failed') ? view.afterMs : view.settleMs,
    note: event || isClassKnown ? undefined : 'Pending claims that no pod uses',
  };
};

const NO_ADDRESS = {
  reason: 'NoAddress',
  level: 'Degraded',
  impact: 'no request reaches it through a load balancer',
} as const;

const ofBalancer = ({ ref, pending, createdMs }: PlatformObject, view: View): Found => {
  const event = view.eventsOf(ref)?.find(({ reason }) => /Fail|Error/.test(reason));
  const why = pending?.why ?? (event && quoted(event));
  return {
    ...NO_ADDRESS,
    message: `it is of type LoadBalancer, and has no external address${why ? `: ${why}` : ''}`,
    fix: 'check that the cluster has a load balancer controller, and that this has a free address',
    // The type may have been changed a moment ago.
    sinceMs: view.changedAtMs ? Math.max(createdMs, view.changedAtMs(ref)) : null,
    waitMs: why ? view.afterMs : view.settleMs,
  };
};

/** Many controllers publish no address, so that alone says nothing. */
const ofIngress = (
  { pending, createdMs }: PlatformObject,
  { objects, hasIngressClasses, afterMs }: View,
): Found | undefined =>
  hasIngressClasses &&
  pending?.className &&
  !objects.some(({ ref }) => ref.kind === 'IngressClass' && ref.name === pending.className)
    ? {
        ...NO_ADDRESS,
        message: `its IngressClass ${pending.className} does not exist, and no controller has given it an address`,
        fix: 'correct its ingressClassName, or install that controller',
        inspect: 'kubectl get ingressclasses',
        sinceMs: createdMs,
        isUndated: true,
        waitMs: afterMs,
      }
    : undefined;

/** Pods that are not Ready have no metrics, and their workload has its own finding. */
const scalesNothingReady = ({ trouble, needs = [] }: PlatformObject, { subjects }: View): boolean =>
  trouble?.type === 'ScalingActive' &&
  subjects.some(
    ({ workload, ready }) =>
      ready === 0 && needs.map(objectText).includes(objectText(workload.ref)),
  );

const foundIn = (object: PlatformObject, view: View): Found | undefined => {
  const { ref, pending, deletion, node } = object;
  if (deletion || node || scalesNothingReady(object, view)) return undefined;
  if (pending === undefined) return ofRenewal(object, view) ?? ofCondition(object, view);
  return (ref.kind === 'Service' ? ofBalancer : ref.kind === 'Ingress' ? ofIngress : ofClaim)(
    object,
    view,
  );
};

const withVictims = (
  found: PlatformFinding,
  secret: string | undefined,
  { subjects }: View,
): PlatformFinding => {
  const { kind, namespace, name } = found.object;
  const harmed =
    secret === undefined
      ? []
      : subjects.filter(
          ({ workload, finding }) =>
            workload.ref.namespace === namespace &&
            finding?.object?.kind === 'Secret' &&
            finding.object.name === secret,
        );
  if (harmed.length === 0) return found;
  const forVictims = `${kind} ${name} does not provide Secret ${secret}`;
  return { ...found, waitMs: 0, victims: harmed.map(explained), forVictims };
};

/** An owner speaks for what it owns: if it is well, the failure of a part is history; if not, it is the detail. */
export const failedObjects = (view: View): readonly PlatformFinding[] => {
  const all = view.objects.flatMap((object) => {
    const found = foundIn(object, view);
    return found
      ? {
          object,
          found: withVictims(
            { ...found, object: object.ref, needs: object.needs },
            object.secret,
            view,
          ),
        }
      : [];
  });
  const parts = Map.groupBy(
    all.filter(({ object, found }) => object.ownerUid && object.trouble && !found.victims),
    ({ object }) => object.ownerUid,
  );
  const partsOf = ({ ref }: PlatformObject) =>
    (parts.get(ref.uid) ?? []).filter(
      ({ object }) => object.ref.namespace === ref.namespace && object.ref !== ref,
    );
  // An HPA and a Certificate are no attempts, and their owners do not follow them.
  const isAttempt = ({ object }: (typeof all)[number]): boolean => !MEANINGS.has(object.ref.kind);
  const covered = new Set([
    ...view.objects
      .filter(({ isWell }) => isWell)
      .flatMap(partsOf)
      .filter(isAttempt),
    ...all.flatMap(({ object }) => partsOf(object)).filter(isAttempt),
  ]);
  return all
    .filter((each) => !covered.has(each))
    .map(({ object, found }) => {
      const [part] = partsOf(object)
        .filter(isAttempt)
        .sort((a, b) => b.object.createdMs - a.object.createdMs);
      if (part === undefined) return found;
      const message = `${found.message}; of its ${part.object.ref.kind} ${part.object.ref.name}, ${part.found.message}`;
      return { ...found, message, waitMs: Math.min(found.waitMs, part.found.waitMs) };
    });
};
