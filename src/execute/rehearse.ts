// SPDX-License-Identifier: Apache-2.0
import type { RehearsalAnswer } from '../api/gathered-facts.ts';
import type { Clock } from '../domain/clock.ts';
import type { ApiReply, ApiRequest, ClusterPort } from '../domain/cluster.ts';
import { type Fact, known, unknown } from '../domain/fact.ts';
import { refusalCause, refusalText } from '../domain/refusal-cause.ts';
import type { ActFacts, Action } from './action.ts';

/** The wait after a 429 that names none, in ms: what a lagging PDB controller is given. */
const DEFAULT_RETRY_AFTER_MS = 10_000;

type Refused = Extract<ApiReply, { kind: 'refused' }>;

const BUSY =
  'the API server takes no more requests at the moment (429); if this stays, give the operator a FlowSchema of its own';

const ACCEPTED: RehearsalAnswer = { kind: 'accepted' };

/** The API server answers a failed `test` of a JSON patch as it answers a pod that is not valid, but for the text. */
export const isFailedTest = ({ status, message }: Refused, { patchType }: ApiRequest): boolean =>
  status === 422 && patchType === 'json' && !/^\S+ ".*" is invalid: /.test(message);

/** Of an object that is not there the API server says the name; this it says of a path that it does not serve. */
const NO_SUCH_PATH = 'the server could not find the requested resource';

const refused = (reply: Refused, request: ApiRequest): RehearsalAnswer => {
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
    case 'rights':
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

const withRemedy = (answer: RehearsalAnswer, { id, rbacOnRequest }: Action): RehearsalAnswer =>
  answer.kind === 'denied' && rbacOnRequest !== undefined
    ? {
        ...answer,
        message: `${answer.message}; the chart grants that with \`--set rbac.${id}=true\``,
      }
    : answer;

const isBusy = (reply: ApiReply): boolean =>
  reply.kind === 'refused' && refusalCause(reply.status, reply.message) === 'busy';

/** Says that it is forbidden for good, whatever the state of the target. */
export const isForbidden = (
  answer: RehearsalAnswer,
): answer is Extract<RehearsalAnswer, { readonly kind: 'denied' | 'notAdmitted' }> =>
  answer.kind === 'denied' || answer.kind === 'notAdmitted';

/**
 * Sends the writes with `dryRun=All` and says what the API server answered. The first must be accepted. Those
 * after it meet a world that it has changed, so of them only a denial counts: a missing right must not be found
 * out in the middle. A lost answer is an unknown fact: nothing was persisted, whatever happened.
 */
export const rehearse = async (
  action: Action,
  facts: ActFacts,
  ports: { readonly cluster: ClusterPort; readonly clock: Pick<Clock, 'wallMs'> },
): Promise<Fact<RehearsalAnswer>> => {
  const { namespace, name } = facts.target;
  const target = { namespace, name, workload: facts.workload.ref };
  let answer: Fact<RehearsalAnswer> = unknown('a request to rehearse: the action has none');
  for (const intent of action.intents(facts)) {
    const { preconditions } = intent;
    const request = action.request(intent, target, { preconditions, dryRun: true });
    const reply = await ports.cluster.send(request);
    if (reply.kind === 'unknown' || reply.kind === 'notSent') {
      return unknown(`the answer to the dry run: ${reply.message}`);
    }
    if (intent.seq === 0 && isBusy(reply)) {
      return unknown(`the answer to the dry run: ${BUSY}`);
    }
    const said = reply.kind === 'ok' ? ACCEPTED : withRemedy(refused(reply, request), action);
    if (intent.seq > 0 && !isForbidden(said)) continue;
    answer = known(said, ports.clock.wallMs(), `dryRun ${intent.path}`);
    if (said.kind !== 'accepted') return answer;
  }
  return answer;
};
