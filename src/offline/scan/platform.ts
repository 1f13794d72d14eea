// SPDX-License-Identifier: Apache-2.0
/** Runs the rules of the platform once, and describes what they find. Pure. */

import { isHealable } from '../../base/domain/cluster/workload-kinds.ts';
import { objectText, PLATFORM_TITLES } from '../../base/domain/evidence/platform.ts';
import {
  describe,
  type PlatformFinding,
  type View,
} from '../../control/healing/detect/platform/finding.ts';
import {
  causesOfVictims,
  hasLasted,
  platformFindings,
  rootCauses,
} from '../../control/healing/detect/platform/rules.ts';
import { isCustomGroup } from '../../kubernetes/objects/platform/kinds.ts';
import type { Evaluated, Timing } from './evaluate.ts';
import { type Inventory, keyOf, nameIn } from './inventory.ts';
import type { ScanProblem, ScanReport } from './report.ts';

interface Scope extends Timing {
  readonly namespace?: string | undefined;
  readonly settleMs: number;
}

/** Files may lack the Namespaces. */
const allNamespacesOf = ({ namespaces, namespaceLabels }: Inventory): View['allNamespaces'] =>
  namespaceLabels.size > 0 && [...namespaces].every((name) => namespaceLabels.has(name))
    ? [...namespaceLabels].map(([name, labels]) => ({ name, labels }))
    : undefined;

const viewOf = (inventory: Inventory, subjects: readonly Evaluated[], scope: Scope): View => {
  const { state, objects, namespaces, unseen, events, changedMs, source } = inventory;
  // Files with the system's namespace and others were saved with -A.
  const isWhole = !source.isPartial || (namespaces.has('kube-system') && namespaces.size > 2);
  return {
    ...scope,
    nodeMs: scope.afterMs,
    state,
    objects,
    // Without its Deployments, a route to one that is scaled to zero would seem abandoned.
    namespaces: unseen.has('deployments') ? new Set() : namespaces,
    dnsPods: inventory.dnsPods,
    allNamespaces: allNamespacesOf(inventory),
    subjects,
    sees: (name) =>
      !unseen.has('pods') &&
      !unseen.has('services') &&
      name === (scope.namespace ?? name) &&
      (isWhole || namespaces.has(name)),
    eventsOf: (object) => events.get(object.uid) ?? events.get(keyOf(nameIn(object))) ?? [],
    withholds: inventory.quoteMarks.withholds,
    hasIngressClasses: !unseen.has('ingressclasses'),
    hasStorageClasses: !unseen.has('storageclasses'),
    changedAtMs: (object) => changedMs.get(keyOf(object)) ?? 0,
  };
};

const isUnwatched = ({ object: { kind }, reason }: PlatformFinding): boolean =>
  kind === 'Pod' ||
  kind === 'PersistentVolume' ||
  (kind === 'Ingress' && reason !== 'NoBackend') ||
  (reason === 'DeletionStuck' && isHealable(kind));

const problemOf = (found: PlatformFinding, nowMs: number): ScanProblem => {
  const { object, reason, level, victims = [] } = found;
  return {
    workload: nameIn(object),
    reason,
    title: `${PLATFORM_TITLES[reason]} ${objectText(object)}`,
    cause: found.message,
    doubt: found.doubt,
    impact: { level, ready: 0, desired: 0, text: found.impact },
    since: new Date(found.isUndated ? nowMs : (found.sinceMs ?? nowMs)).toISOString(),
    victims: victims.map(({ workload }) => nameIn(workload)),
    pods: [],
    nodes: object.kind === 'Node' ? [object.name] : [],
    events: [],
    log: [],
    fix: { text: found.fix, commands: found.commands ?? [] },
    inspect: { command: found.inspect ?? describe(object) },
    ifInstalled: isUnwatched(found)
      ? { action: 'none', text: 'not report this' }
      : {
          action: 'report',
          text: `open an Incident and notify you${isCustomGroup(object.apiVersion.split('/')[0] ?? '') ? ', if platform.kinds has this kind' : ''}`,
        },
  };
};

export const scanPlatform = (
  inventory: Inventory,
  subjects: readonly Evaluated[],
  scope: Scope,
) => {
  const { namespace, nowMs } = scope;
  const view = viewOf(inventory, subjects, scope);
  const all = platformFindings(view);
  const due = new Set(all.filter((each) => !each.note && hasLasted(each, nowMs)));
  const roots = rootCauses([...due]);
  // A scan of one namespace does not fail for what leaves that namespace alone.
  const isOwn = ({ object, victims = [], needs = [], backends = [] }: PlatformFinding): boolean =>
    namespace === undefined ||
    victims.length > 0 ||
    (object.kind === 'Namespace' && object.name === namespace) ||
    [object, ...needs, ...backends].some((each) => each.namespace === namespace);
  const own = [...due].filter(isOwn);
  const found = new Set([...own, ...own.flatMap((each) => roots.get(each) ?? [])]);
  const causeOf = (each: PlatformFinding) => nameIn((roots.get(each) ?? each).object);
  const noted = all.filter((each) => each.note ?? (due.has(each) && !found.has(each)));
  const unchecked = view.objects
    .flatMap(({ webhooks = [] }) => webhooks)
    .some(({ service }) => !service || !view.sees(service.namespace));
  if (unchecked) inventory.unseen.set('the backends of some webhooks', 'outside what was read');
  const notes: ScanReport['notes'] = [
    ...[...Map.groupBy(noted, ({ note = 'Faults outside this namespace' }) => note)].map(
      ([what, same]) => ({
        what,
        names: same.map(({ object, message }) => `${objectText(object)}: ${message}`),
      }),
    ),
    {
      what: 'Autoscalers that want more than their maximum',
      names: view.objects
        .filter(({ isAtMaximum }) => isAtMaximum)
        .map(({ ref }) => `${ref.namespace}/${ref.name}`),
    },
  ];
  // Pods come and go all the time.
  const early = all.filter(
    (each) => !each.note && !due.has(each) && isOwn(each) && each.object.kind !== 'Pod',
  );
  return {
    notes,
    problems: [...found].map((each) => ({
      ...problemOf(each, nowMs),
      causedBy: roots.has(each) ? causeOf(each) : undefined,
    })),
    /** By the uid of a workload. */
    causes: new Map([...causesOfVictims([...found])].map(([uid, each]) => [uid, causeOf(each)])),
    /** By `keyOf`: the object that a workload should serve. */
    served: new Map(
      [...found].flatMap((each) =>
        (each.backends ?? []).map((ref) => [keyOf(ref), keyOf(causeOf(each))] as const),
      ),
    ),
    waiting: early.map(({ object, message }) => ({
      workload: nameIn(object),
      ready: 0,
      desired: 0,
      state: message,
    })),
    /** A failure lacks only the time of `afterMs`. */
    isOpen: early.some(({ waitMs }) => waitMs <= scope.afterMs),
  };
};
