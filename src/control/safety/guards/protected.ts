// SPDX-License-Identifier: Apache-2.0

import { PASS, type Verdict } from '../../../base/domain/actions/verdict.ts';
import {
  HEAL,
  isNeverHealed,
  isSystemNamespace,
  protectingMark,
} from '../../../base/domain/cluster/marks.ts';
import type { ChangeFacts } from '../change-facts.ts';
import type { Guard } from '../guard.ts';
import { podText, workloadText } from '../object-names.ts';
import { withFacts } from '../required-facts.ts';

const refuse = (message: string): Verdict => ({ kind: 'Refuse', reason: 'Protected', message });

/** Adds how to remove {@link HEAL}, which `false` does not turn off. @param address as kubectl names the object */
const markOf = (object: Parameters<typeof protectingMark>[0], address: string): string | null => {
  const mark = protectingMark(object);
  return mark?.includes(HEAL)
    ? `${mark}. To allow healing: \`kubectl annotate ${address} ${HEAL}-\``
    : mark;
};

/** Refuses changes in system namespaces, in the operator's own, and to objects that are marked as protected. */
export const protectedTarget: Guard<'protected', ChangeFacts> = {
  id: 'protected',
  title:
    'Is the target outside the system and operator namespaces, and free of a protecting label or annotation?',
  check: (facts) => {
    const { plan, operatorNamespace, namespace, target, workload, alsoChanged = [] } = facts;
    const { kind, name, namespace: home } = plan.target.workload;
    if (isSystemNamespace(home, operatorNamespace))
      return refuse(`Homeostat never acts in namespace ${home}`);
    if (isNeverHealed(home, facts))
      return refuse(
        `namespace ${home} belongs to the cluster's provider; to act there, list it in the chart value allowedProviderNamespaces`,
      );
    return withFacts({ namespace, target, workload }, (known) => {
      const objects = [
        known.target && {
          text: podText(known.target),
          protectedBy: markOf(known.target, `pod ${known.target.name} -n ${home}`),
        },
        known.workload && {
          text: workloadText(plan.target.workload),
          protectedBy: markOf(known.workload, `${kind.toLowerCase()} ${name} -n ${home}`),
        },
        ...alsoChanged,
        { text: `namespace ${home}`, protectedBy: markOf(known.namespace, `namespace ${home}`) },
      ];
      const found = objects.find((each) => each?.protectedBy);
      return found ? refuse(`${found.text} has ${found.protectedBy}`) : PASS;
    });
  },
};
