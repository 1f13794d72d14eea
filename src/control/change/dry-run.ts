// SPDX-License-Identifier: Apache-2.0
/** The server-side dry run: admission, permissions and disruption budgets are checked before anything is recorded. */

import { type Fact, known, unknown } from '../../base/domain/actions/fact.ts';
import type { ApiReply, ApiRequest, ClusterPort } from '../../base/domain/cluster/cluster.ts';
import { refusalCause, refusalText } from '../../base/domain/cluster/refusal-cause.ts';
import type { Clock } from '../../base/domain/runtime/clock.ts';
import type { DryRunResult } from '../safety/change-facts.ts';

/** The wait after a 429 that names none, in ms: what a lagging PDB controller is given. */
const DEFAULT_RETRY_AFTER_MS = 10_000;

type Refused = Extract<ApiReply, { kind: 'refused' }>;

const BUSY =
  'the API server is throttling requests (429); if this continues, give the operator a FlowSchema of its own';

const ACCEPTED: DryRunResult = { kind: 'accepted' };

/** The API server answers a failed `test` of a JSON patch as it answers a pod that is not valid, but for the text. */
export const isFailedTest = ({ status, message }: Refused, { patchType }: ApiRequest): boolean =>
  status === 422 && patchType === 'json' && !/^\S+ ".*" is invalid: /.test(message);

/** Of an object that is not there the API server says the name; this it says of a path that it does not serve. */
const NO_SUCH_PATH = 'the server could not find the requested resource';

const refused = (reply: Refused, request: ApiRequest): DryRunResult => {
  const { status } = reply;
  const message = refusalText(status, reply.message);
  if (isFailedTest(reply, request)) return { kind: 'targetChanged', message };
  const { resource, subresource } = request;
  if (status === 404 && subresource !== undefined && message.includes(NO_SUCH_PATH)) {
    return { kind: 'refused', status, message: `this cluster has no ${resource}/${subresource}` };
  }
  switch (refusalCause(status, message)) {
    case 'twoBudgets':
    case 'budget': {
      const retryAfterMs = reply.retryAfterMs ?? DEFAULT_RETRY_AFTER_MS;
      return { kind: 'pdbBlocked', message, retryAfterMs };
    }
    case 'rbac':
      return { kind: 'denied', message };
    case 'admission':
      return { kind: 'notAdmitted', message };
    default:
  }
  switch (status) {
    case 404:
    case 409:
      return { kind: 'targetChanged', message };
    default:
      return { kind: 'refused', status, message };
  }
};

const isBusy = (reply: ApiReply): boolean =>
  reply.kind === 'refused' && refusalCause(reply.status, reply.message) === 'busy';

/** Says that it is forbidden for good, whatever the state of the target. */
export const isForbidden = (
  answer: DryRunResult,
): answer is Extract<DryRunResult, { readonly kind: 'denied' | 'notAdmitted' }> =>
  answer.kind === 'denied' || answer.kind === 'notAdmitted';

/**
 * Sends requests with `dryRun=All`, and returns the first refusal. A lost response is an unknown fact.
 * @param dependent requests that will find what the earlier ones changed. Of these only a denial counts: a missing
 * permission must not be found out halfway.
 */
export const dryRun = async (
  ports: { readonly cluster: ClusterPort; readonly clock: Pick<Clock, 'wallMs'> },
  requests: readonly ApiRequest[],
  dependent: readonly ApiRequest[] = [],
): Promise<Fact<DryRunResult>> => {
  const result = (value: DryRunResult) => known(value, ports.clock.wallMs(), 'dry run');
  const all = [...requests, ...dependent];
  const send = (request: ApiRequest) => ports.cluster.send({ ...request, dryRun: true });
  let later: readonly ApiReply[] = [];
  for (const [index, request] of all.entries()) {
    // Most refusals are of the first. The others change nothing either, so they need not wait for one another.
    if (index === 1) later = await Promise.all(all.slice(1).map(send));
    const reply = later[index - 1] ?? (await send(request));
    if (reply.kind === 'ok') continue;
    if (reply.kind !== 'refused') return unknown(`the result of the dry run: ${reply.message}`);
    const isDependent = index >= requests.length;
    if (!isDependent && isBusy(reply)) return unknown(`the result of the dry run: ${BUSY}`);
    const refusal = refused(reply, request);
    if (!isDependent || isForbidden(refusal)) return result(refusal);
  }
  return result(ACCEPTED);
};
