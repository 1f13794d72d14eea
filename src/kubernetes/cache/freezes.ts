// SPDX-License-Identifier: Apache-2.0
import { freezeWords } from '../../base/domain/cluster/marks.ts';
import type { ClusterState } from './cluster-state.ts';

/** Describes the freezes that apply to a namespace, one sentence each. */
export const freezesIn = (
  state: ClusterState,
  namespace: string,
  operatorNamespace: string,
): readonly string[] => {
  const describe = (what: string, name: string): string[] => {
    const words = freezeWords(state.namespaceAnnotations(name) ?? {});
    return words === null ? [] : [`${what}: ${words}`];
  };
  return [
    ...describe('all actions are frozen', operatorNamespace),
    ...describe('the namespace is frozen', namespace),
  ];
};
