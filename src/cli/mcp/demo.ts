// SPDX-License-Identifier: Apache-2.0
/**
 * Puts the modelled shop behind the tools, as if it were a cluster, so that they run unchanged. Its time passes only while
 * a tool waits: the assistant may think for as long as it likes, and an idle server uses no CPU.
 */
import { PROPOSALS } from '../../api/healing-proposal.ts';
import type { Clock } from '../../base/domain/runtime/clock.ts';
import { systemClock } from '../../base/instrumentation/system-clock.ts';
import { apiErrorFromStatus } from '../../kubernetes/client/api-error.ts';
import type { KubeList } from '../../kubernetes/client/resource.ts';
import type { ApiRequest } from '../../kubernetes/client/transport/transport.ts';
import { isPendingRequest, requestOf } from '../../kubernetes/objects/approval-request.ts';
import { textAt } from '../../kubernetes/objects/raw-json.ts';
import type { ModelledCluster } from '../../offline/demo/modelled-cluster.ts';
import { SHOP } from '../../offline/demo/shop.ts';
import { logOf } from '../../offline/demo/traffic.ts';
import { type ModelApiServer, PODS } from '../../offline/simulate/api-server.ts';
import { Cluster } from '../cluster.ts';
import { backendOf, decideAsVisitor } from '../demo/modelled.ts';
import { KINDS } from '../kinds.ts';
import type { Simulation } from './call.ts';

const ASSISTANT = 'assistant';
/** Commands in results name this context, so one that is run by mistake reaches no real cluster. */
const CONTEXT = 'simulated-shop';
/** Modelled seconds in one that a tool waits. One wait usually covers the ten minutes of a verification. */
const SPEED = 30;

const PATH =
  /^\/(?:api|apis\/(?<group>[^/]+))\/(?<version>[^/]+)(?:\/namespaces\/(?<namespace>[^/]+)(?=\/))?\/(?<resource>[^/]+)(?:\/(?<name>[^/]+))?(?<log>\/log)?$/;

const matches = (object: unknown, fieldSelector = ''): boolean =>
  [...fieldSelector.matchAll(/([^,!=]+)(!?)=([^,]*)/g)].every(
    ([, field = '', not, value]) => (textAt(object, ...field.split('.')) === value) === !not,
  );

const bodyOf = (server: ModelApiServer, { method, path, query = {}, body }: ApiRequest) => {
  const {
    group = '',
    version = '',
    resource = '',
    namespace,
    name,
    log,
  } = PATH.exec(path)?.groups ?? {};
  if (resource.startsWith('selfsubject'))
    return { status: { allowed: true, userInfo: { username: ASSISTANT } } };
  const pod = log && name && server.find(PODS, { namespace: SHOP, name });
  if (pod) return query['previous'] === 'true' ? '' : logOf(pod, server.nowMs());
  const verb = method === 'POST' ? 'create' : name ? 'get' : 'list';
  const { labelSelector, fieldSelector } = query;
  const answer = server.handle(ASSISTANT, {
    verb,
    group,
    version,
    resource,
    body,
    ...(namespace && { namespace }),
    ...(name && { name }),
    ...(labelSelector && { labelSelector }),
  });
  if (answer.kind === 'refused') throw apiErrorFromStatus(answer, answer.status);
  if (verb !== 'list') return answer.body;
  return { items: (answer.body as KubeList).items.filter((each) => matches(each, fieldSelector)) };
};

const clusterOn = ({ server }: ModelledCluster): Cluster => {
  const unsupported = () => Promise.reject(new Error('the simulated shop has no such connection'));
  return new Cluster(
    {
      request: async (request) => ({ status: 200, headers: {}, body: bodyOf(server, request) }),
      forward: unsupported,
      watch: unsupported,
      close: async () => undefined,
    },
    { namespace: SHOP, server: CONTEXT, context: CONTEXT },
  );
};

/** The simulated person approves what a model has proposed, and leaves Homeostat's own requests waiting. */
const approveProposals = (shop: ModelledCluster): void => {
  const proposed = shop.server.peek(PROPOSALS).map(({ status }) => status?.action);
  const decided = shop.server.peek(KINDS.approvals).map(({ spec }) => spec.actionRef.name);
  for (const action of shop.server.peek(KINDS.actions).filter(isPendingRequest))
    if (proposed.includes(action.metadata.name) && !decided.includes(action.metadata.name))
      decideAsVisitor(shop, requestOf('healingaction', action), { decision: 'Approve' });
};

const clockOf = (shop: ModelledCluster): Clock => {
  // Calls of tools may overlap, and those of `pass` may not.
  let passed = Promise.resolve();
  return {
    wallMs: () => shop.server.nowMs(),
    // Real time counts too, so that a wait ends in time on a slow machine.
    monoMs: () => shop.server.nowMs() / SPEED + systemClock.monoMs(),
    sleep: (ms) => {
      passed = passed.then(() => {
        approveProposals(shop);
        return shop.pass(ms * SPEED);
      });
      return passed;
    },
  };
};

export const simulationOf = (shop: ModelledCluster, program: string): Simulation => {
  const { reader, settings } = backendOf(shop, program, null);
  return {
    cluster: clusterOn(shop),
    clock: clockOf(shop),
    source: () => ({ reader: reader({}), settings: { ...settings, hidesValues: true } }),
  };
};
