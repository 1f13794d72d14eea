// SPDX-License-Identifier: Apache-2.0
import { healingActionSpecSchema, healingActionStatusSchema } from '../../api/healing-action.ts';
import { incidentStatusSchema } from '../../api/incident.ts';
import type { ApiRequest } from '../../base/domain/cluster.ts';

interface Parts {
  readonly spec?: unknown;
  readonly status?: unknown;
}

/** Why an object of our kinds would not be admitted by its CRD; `null`: it would. */
export const schemaProblem = (
  kind: Pick<ApiRequest, 'group' | 'resource'>,
  object: Parts,
  old: Parts | null,
): string | null => {
  if (kind.group !== 'homeostat.dev') return null;
  if (kind.resource === 'healingactions') {
    const spec = healingActionSpecSchema.strict().safeParse(object.spec);
    if (!spec.success) return `spec: ${spec.error.message}`;
    if (old !== null && JSON.stringify(old.spec) !== JSON.stringify(object.spec)) {
      return 'spec is immutable';
    }
    const status = healingActionStatusSchema.strict().optional().safeParse(object.status);
    return status.success ? null : `status: ${status.error.message}`;
  }
  if (kind.resource === 'incidents') {
    const status = incidentStatusSchema.strict().optional().safeParse(object.status);
    return status.success ? null : `status: ${status.error.message}`;
  }
  return null;
};
