// SPDX-License-Identifier: Apache-2.0
import type { ConditionResult } from '../../api/conditions.ts';
import {
  type OtherCluster,
  otherClusterText,
  TELEMETRY_IGNORED,
} from '../../base/domain/cluster-labels.ts';

/** Returns the condition for the policies of a namespace, and only while telemetry about it is ignored. */
export const otherClusterConditions = (
  all: readonly OtherCluster[],
  namespace: string,
): readonly ConditionResult[] => {
  const messages = all.filter((each) => each.namespace === namespace).map(otherClusterText);
  const message = messages.sort().join('; ');
  return message === ''
    ? []
    : [{ type: TELEMETRY_IGNORED, holds: true, reason: 'OtherCluster', message }];
};
