// SPDX-License-Identifier: Apache-2.0
/** Checks that the operator has the version of this plugin. Neither is made to work with another version of the other. */
import { VERSION } from '../../base/version.ts';
import { textAt } from '../../kubernetes/objects/raw-json.ts';
import { operatorPods } from '../operator-pages.ts';
import { newestOf } from '../operator-pod.ts';
import type { Check } from './check.ts';

const LABEL = 'app.kubernetes.io/version';

/** The check `leader` reports an operator without pods. */
export const version: Check = async ({ cluster, operator }) => {
  const pod = newestOf((await operatorPods(cluster, operator)).items);
  if (pod === undefined) return [];
  const installed = textAt(pod, 'metadata', 'labels', LABEL);
  if (installed === VERSION)
    return [{ state: 'fine', says: `the operator and this plugin have version ${VERSION}` }];
  if (installed === '')
    return [
      {
        state: 'unknown',
        says: `cannot check the operator's version: its pods lack the label ${LABEL}`,
      },
    ];
  const says = `the operator has version ${installed} and this plugin ${VERSION}, so they may misread each other's objects: upgrade the older one`;
  return [{ state: 'problem', says }];
};
