// SPDX-License-Identifier: Apache-2.0
/** Lists the signs of a fault that cannot be evaluated. With one, finding nothing is inconclusive. */

import { isOnEachNode, WATCHED_KINDS } from '../../base/domain/cluster/workload-kinds.ts';
import { redact } from '../../base/domain/text/redact.ts';
import { quotedEvent } from '../../control/healing/detect/availability/finding.ts';
import { eventOf } from '../../control/healing/detect/availability/lookups.ts';
import { withQuotedOutput } from '../../control/healing/detect/investigate/probes.ts';
import { at } from '../../kubernetes/objects/raw-json.ts';
import type { Evaluated } from './evaluate.ts';
import { type Inventory, keyOf, nameIn } from './inventory.ts';
import type { ScanReport } from './report.ts';

interface Scope {
  readonly namespace?: string | undefined;
  readonly nowMs: number;
  readonly mayBeLater?: boolean;
}

/** A controller tries a refused pod again within 17 minutes. */
const RECENT_MS = 1_200_000;
/** The role `view` often lacks custom kinds, which is no reason to list every Event. */
const KINDS = [
  'Pod',
  ...WATCHED_KINDS.flatMap(({ kind, group }) => (group.includes('.') ? [] : kind)),
];

const readWarnings = async (inventory: Inventory, { namespace, nowMs }: Scope) => {
  const kinds = KINDS.filter((kind) => inventory.isUnread(kind));
  if (kinds.includes('Deployment') && inventory.isUnread('ReplicaSet')) kinds.push('ReplicaSet');
  if (kinds.length === 0) return [];
  const events = (await inventory.whole('events', { namespace }))
    .map((raw) => ({
      ...eventOf(raw),
      about: nameIn(at(raw, 'involvedObject')),
      isWarning: at(raw, 'type') === 'Warning',
    }))
    .filter(({ about, lastMs }) => kinds.includes(about.kind) && nowMs - lastMs < RECENT_MS)
    .sort((a, b) => a.lastMs - b.lastMs || Number(a.isWarning) - Number(b.isWarning));
  const lastOfEach = new Map(events.map((each) => [keyOf(each.about), each]));
  return [...lastOfEach.values()]
    .filter(({ isWarning }) => isWarning)
    .sort((a, b) => b.lastMs - a.lastMs)
    .map(({ about, ...event }) => {
      const isWithheld = () => inventory.quoteMarks.withholds(about);
      const quote = quotedEvent(withQuotedOutput(event, isWithheld), isWithheld);
      return `${about.kind} ${about.namespace}/${about.name}: ${redact(quote)}`;
    });
};

export const readDoubts = async (
  inventory: Inventory,
  all: readonly Evaluated[],
  scope: Scope,
): Promise<ScanReport['notes']> => {
  const lost = new Set(inventory.nodes.filter(({ isLost }) => isLost).map(({ name }) => name));
  // A drained node keeps its DaemonSets and static pods.
  const stale = all
    .flatMap(({ workload, pods }) => (isOnEachNode(workload.ref.kind) ? [] : pods))
    .filter(({ facts }) => facts.ready && !facts.isStatic && lost.has(facts.nodeName ?? ''))
    .map(({ facts }) => `${facts.namespace}/${facts.name}`);
  // A pod that is stuck in Terminating writes no timestamp that would show for how long.
  const leaving = all
    .filter(({ finding, workload }) => scope.mayBeLater && !finding && workload.isInferred)
    .flatMap(({ pods }) => (pods.every(({ facts }) => facts.deleting) ? pods : []))
    .map(({ facts }) => `${facts.namespace}/${facts.name}`);
  return [
    {
      what: 'Warnings about objects that were not read',
      names: await readWarnings(inventory, scope),
    },
    { what: 'Ready pods on nodes that are not Ready', names: stale },
    { what: 'Terminating pods without a replacement', names: leaving },
  ];
};
