// SPDX-License-Identifier: Apache-2.0
/** Decides whether an alert counts for one target of a trigger, and whether a rule may rely on that. Pure. */

import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import type { SeenAlert } from '../../base/domain/evidence/alert.ts';
import type { AlertParams } from './params.ts';
import { CLAIM, type Owner, type PlacedAlert } from './placement.ts';

/** Common rule sets give these severities to alerts that need no response. */
const HARMLESS: ReadonlySet<string> = new Set(['info', 'none']);

const SAY_WHICH =
  'set `alert.workloadLabel` to the label that names the workload, or `alert.about: Target` in a policy with one `resourceName`';

type Match =
  | ({ readonly counts: true } & Pick<SeenAlert, 'object' | 'podUid' | 'container' | 'doubt'>)
  /** `isOpen`: it may still be about the target, which is therefore not known to be fine. */
  | { readonly counts: false; readonly why: string; readonly isOpen?: boolean };

const counts = (
  at: Pick<SeenAlert, 'object' | 'podUid' | 'container'> | undefined,
  doubt?: string | false,
): Match => ({
  counts: true,
  ...(at?.object && { object: at.object }),
  ...(at?.podUid && { podUid: at.podUid }),
  ...(at?.container && { container: at.container }),
  ...(doubt && { doubt }),
});

const namesText = ({ object, basis, owners: [owner] }: PlacedAlert): string => {
  if (object === undefined) return 'names no workload';
  const [named, name] = [`names ${object.kind} ${object.name}`, owner?.workload.name];
  if (basis === 'Gone') return `${named}, which no longer exists`;
  if (basis === 'Unresolved') return `${named}, which leads to no workload here`;
  if (basis === 'Exporter') return `names only its exporter, ${name}`;
  if (basis === 'Reporter') return `comes from ${name}, which may only report on another workload`;
  if (basis === 'Guess') return `${named}, whose owner is not known`;
  return name === undefined || name === object.name ? named : `${named} of ${name}`;
};

const whyFiltered = ({ labels }: PlacedAlert, params: AlertParams): string | undefined => {
  const [{ names, severities, matchLabels = {} }, { severity = '' }] = [params, labels];
  if (!(severities?.includes(severity) ?? (names !== undefined || !HARMLESS.has(severity))))
    return 'has none of the severities in `alert.severities`';
  const [label] =
    Object.entries(matchLabels).find(([name, value]) => (labels[name] ?? '') !== value) ?? [];
  return label === undefined
    ? undefined
    : `differs from \`alert.matchLabels\` in the label ${label}`;
};

/** Naming alerts, or their labels, says that they matter even if they name no workload. */
const isSpecific = ({ names, matchLabels = {} }: AlertParams): boolean =>
  names !== undefined || Object.keys(matchLabels).length > 0;

/** No setting makes a claim the target's: a runbook may expand or empty the wrong one. */
const ofOtherClaim = (
  alert: PlacedAlert,
  params: AlertParams,
  { name }: WorkloadRef,
  owner?: Owner,
): Match => {
  const { object, owners, labels } = alert;
  const isNamed = owner || [labels['deployment'], labels['statefulset']].includes(name);
  return isNamed || (isSpecific(params) && (params.isOnlyTarget || owners.length === 0))
    ? counts({ object }, `names ${CLAIM} ${object?.name}, which no pod of ${name} mounts`)
    : { counts: false, why: namesText(alert) };
};

const ofOwner = (alert: PlacedAlert, { isOnlyTarget }: AlertParams, owner?: Owner): Match => {
  // The rule would run once for each of them.
  const sharing = alert.owners.find(({ workload }) => workload.uid !== owner?.workload.uid);
  if (owner && sharing && !isOnlyTarget)
    return counts(
      owner,
      `names a claim that ${sharing.workload.name} mounts too: give the policy one target, by \`resourceName\``,
    );
  const isShown = alert.basis === 'Object' || alert.basis === 'Series';
  return counts(
    alert.basis === 'Guess' ? alert : owner,
    !isShown && !isOnlyTarget && `${namesText(alert)}: ${SAY_WHICH}`,
  );
};

const ofOther = (alert: PlacedAlert, params: AlertParams): Match => {
  const [{ basis, backend }, { about, isOnlyTarget, matchLabels = {} }] = [alert, params];
  if (basis === 'Gone') return { counts: false, why: namesText(alert) };
  const why = `${namesText(alert)}: ${SAY_WHICH}`;
  if (about === 'Target') return counts(undefined, !isOnlyTarget && why);
  // It is about another workload, which no setting should hide.
  if (basis === 'Object' || basis === 'Guess' || backend)
    return { counts: false, why: backend ? `is about ${backend.workload.name}` : namesText(alert) };
  const isOpen = basis === 'Exporter' || basis === 'Unresolved';
  const isPicked =
    isOnlyTarget && Object.keys(matchLabels).length > 0 && (basis !== 'Series' || params.names);
  return isPicked ? counts(undefined, why) : { counts: false, why, isOpen };
};

/** Any pod can expose a proxy's series, and without `namespace` nothing shows who has. */
const whyNotBackend = ({ labels }: PlacedAlert, { about }: AlertParams): string | false =>
  labels['namespace']
    ? !about && 'comes from a proxy, and `alert.about: Backend` is not set'
    : 'does not show which proxy it comes from: keep the label `namespace` in its rule';

/** Any tenant may have caused one without `namespace`, so that reaches only a trigger that asks for it. */
const ofRoute = (alert: PlacedAlert, params: AlertParams, { uid }: WorkloadRef): Match => {
  const { backend, labels } = alert;
  if (backend?.workload.uid !== uid)
    return { counts: false, why: `is about ${backend?.workload.name ?? 'a route without pods'}` };
  const doubt = whyNotBackend(alert, params);
  return doubt && !labels['namespace'] && params.about !== 'Backend'
    ? { counts: false, why: doubt }
    : counts(backend, doubt);
};

const byOrigin = (
  alert: PlacedAlert,
  params: AlertParams,
  { uid }: WorkloadRef,
  owner?: Owner,
): Match => {
  const { basis, owners, backend } = alert;
  const isBackend = backend?.workload.uid === uid;
  if (params.about === 'Backend' && backend)
    return isBackend
      ? counts(backend, whyNotBackend(alert, params))
      : { counts: false, why: `is about ${backend.workload.name}` };
  if (owner || (basis === 'Guess' && owners.length === 0 && isSpecific(params)))
    return ofOwner(alert, params, owner);
  return isBackend ? counts(backend, whyNotBackend(alert, params)) : ofOther(alert, params);
};

/** @param alert one that the trigger's `names` allow */
export const matchAlert = (
  alert: PlacedAlert,
  params: AlertParams,
  workload: WorkloadRef,
): Match => {
  const why = whyFiltered(alert, params);
  if (why !== undefined) return { counts: false, why };
  if (alert.basis === 'Route') return ofRoute(alert, params, workload);
  const { workloadLabel } = params;
  if (workloadLabel !== undefined && alert.labels[workloadLabel] !== workload.name)
    return {
      counts: false,
      why: `does not have the name of a target in its label ${workloadLabel}`,
    };
  const owner = alert.owners.find((each) => each.workload.uid === workload.uid);
  if (alert.object?.kind === CLAIM && !(owner && alert.basis === 'Object'))
    return ofOtherClaim(alert, params, workload, owner);
  return workloadLabel === undefined || alert.basis === 'Gone'
    ? byOrigin(alert, params, workload, owner)
    : counts(owner);
};
