// SPDX-License-Identifier: Apache-2.0
/** `kubectl homeostat approve` for a request with `spec.revert.helm`, as the operator sees it. */
import type { HelmRun } from '../../src/api/healing-approval.ts';
import type { Clock } from '../../src/base/domain/runtime/clock.ts';
import { approvalObject, requestOf } from '../../src/kubernetes/objects/approval-request.ts';
import { at, textAt } from '../../src/kubernetes/objects/raw-json.ts';
import type { ModelApiServer } from '../../src/offline/simulate/api-server.ts';

const ACTIONS = { group: 'homeostat.dev', resource: 'healingactions' };
const APPROVALS = { group: 'homeostat.dev', resource: 'healingapprovals' };
const ADMISSION_S = 60;

/**
 * Approves as alice, waits for the admission, rolls back and reports. Do not await it while the clock stands still.
 * @param rollBack plays `helm rollback`, and returns what to report; `undefined` if the plugin is killed first
 */
export const approveWithPlugin = async (
  { server, clock }: { readonly server: ModelApiServer; readonly clock: Pick<Clock, 'sleep'> },
  action: unknown,
  rollBack: () => HelmRun['outcome'],
): Promise<void> => {
  const request = requestOf('healingaction', action);
  const revision = Number(at(action, 'spec', 'revert', 'helm', 'healthyRevision') ?? 1);
  const record = (report: Partial<HelmRun>): string => {
    const helm = { revision, ...report };
    const metadata = {
      namespace: request.namespace,
      name: `approve-${server.peek(APPROVALS).length}`,
    };
    const object = approvalObject(request, { decision: 'Approve', approver: 'alice', helm });
    server.put(APPROVALS, { ...object, metadata });
    return metadata.name;
  };
  const approval = record({});
  const isAdmitted = () => textAt(server.find(ACTIONS, request), 'status', 'phase') === 'Settling';
  for (let left = ADMISSION_S; left > 0 && !isAdmitted(); left -= 1) await clock.sleep(1_000);
  const outcome = isAdmitted() ? rollBack() : 'NotRun';
  if (outcome !== undefined) record({ approval, outcome });
};
