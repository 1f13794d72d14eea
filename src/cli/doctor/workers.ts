// SPDX-License-Identifier: Apache-2.0
/** Lists the workers that could stop unnoticed: they serve no requests, send no traces, and name no queue. */
import { detectorOf, type HealingPolicy } from '../../api/healing-policy.ts';
import { selectingTarget } from '../../api/policy-target.ts';
import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import { selectorMatches } from '../../base/domain/cluster/label-selector.ts';
import { QUEUE } from '../../base/domain/cluster/marks.ts';
import { isWorker, STORE_PORT } from '../../base/domain/cluster/workloads/worker.ts';
import type { WatchedCoverage } from '../../base/domain/telemetry/coverage.ts';
import { BACKLOG } from '../../base/domain/telemetry/queue.ts';
import { BUILT_IN, type KubeObject } from '../../kubernetes/client/resource.ts';
import { scaledQueues, scales } from '../../kubernetes/objects/queue-marks.ts';
import { at, listAt, textAt, textsAt } from '../../kubernetes/objects/raw-json.ts';
import { serviceFacts } from '../../kubernetes/objects/service-facts.ts';
import { KINDS } from '../kinds.ts';
import { askOneReplica } from '../operator-pages.ts';
import type { Check, CheckContext, Finding } from './check.ts';
import { nameList } from './name-list.ts';
import { allPolicies, policiesWhere, policyFindings } from './policies.ts';

const MAX_COMMANDS = 5;
/** From this many namespaces on, one cluster-wide list is cheaper. */
const MANY_NAMESPACES = 10;

const readsQueues = ({ spec }: Pick<HealingPolicy, 'spec'>): boolean =>
  spec.triggers.some((each) => detectorOf(each).type === BACKLOG);

type Type =
  (typeof BUILT_IN)['deployments' | 'statefulSets' | 'services'] | typeof KINDS.scaledObjects;

const listIn = async ({ cluster }: CheckContext, namespaces: readonly string[], type: Type) => {
  const places =
    namespaces.length < MANY_NAMESPACES ? namespaces.map((namespace) => ({ namespace })) : [{}];
  const lists = await Promise.all(places.map((place) => cluster.list({ type, ...place })));
  return {
    in: Map.groupBy(
      lists.flatMap(({ items }) => items),
      ({ metadata }) => metadata.namespace,
    ),
    missing: lists.find(({ missing }) => missing !== '')?.missing,
  };
};

const servesNobody = (ref: WorkloadRef, raw: KubeObject, all: readonly KubeObject[]): boolean => {
  const template = at(raw, 'spec', 'template');
  const services = all
    .flatMap((each) => serviceFacts(each) ?? [])
    .filter(({ selector }) =>
      selectorMatches({ matchLabels: selector }, textsAt(template, 'metadata', 'labels')),
    );
  const ports = listAt(template, 'spec', 'containers')
    .flatMap((each) => listAt(each, 'ports'))
    .flatMap((port) => [at(port, 'name'), at(port, 'containerPort')]);
  const isStore = ports.some((each) => STORE_PORT.test(String(each)));
  return isWorker({ ref, isRouted: false, isStore, services });
};

/** Returns the uids of the workloads that send traces. */
const tracedUids = async ({ cluster, operator }: CheckContext): Promise<readonly string[]> => {
  const path = '/telemetry/coverage?limit=1000';
  const { page } = await askOneReplica(cluster, operator, { path, leader: '' });
  return (listAt(page, 'workloads') as readonly WatchedCoverage[])
    .filter(({ signals }) => signals.traces.state === 'Present')
    .map(({ workload }) => workload.uid);
};

const unobserved = async (context: CheckContext, policies: readonly HealingPolicy[]) => {
  const policiesIn = Map.groupBy(policies, ({ metadata }) => metadata.namespace);
  const list = (type: Type) => listIn(context, [...policiesIn.keys()], type);
  const [Deployment, StatefulSet, services, scaledObjects] = await Promise.all([
    list(BUILT_IN.deployments),
    list(BUILT_IN.statefulSets),
    list(BUILT_IN.services),
    list(KINDS.scaledObjects),
  ]);
  const withQueues = new Set<string | undefined>();
  const workers = Object.entries({ Deployment, StatefulSet }).flatMap(([kind, listed]) =>
    [...listed.in.values()].flat().flatMap((raw) => {
      const { namespace = '', name, uid = '', labels = {}, annotations = {} } = raw.metadata;
      const ref = { apiVersion: 'apps/v1', kind, namespace, name, uid };
      const isWatched = policiesIn
        .get(namespace)
        ?.some((each) => selectingTarget(each, { ref, labels }));
      const hasQueue =
        QUEUE in annotations ||
        scaledObjects.in
          .get(namespace)
          ?.some((each) => scales(each, ref) && scaledQueues(each).length > 0);
      if (isWatched && hasQueue) withQueues.add(namespace);
      return isWatched && !hasQueue && servesNobody(ref, raw, services.in.get(namespace) ?? [])
        ? ref
        : [];
    }),
  );
  const missing = Deployment.missing ?? StatefulSet.missing ?? services.missing;
  const traced = workers.length > 0 && !missing ? await tracedUids(context) : [];
  return { missing, withQueues, workers: workers.filter(({ uid }) => !traced.includes(uid)) };
};

/** Returns why a trigger `backlog` of a policy knows nothing of any queue; empty if it does. */
const unreadQueueOf = (policy: KubeObject): string => {
  const names = listAt(policy, 'spec', 'triggers')
    .filter((each) => at(each, 'backlog'))
    .map((each) => textAt(each, 'name'));
  const unknown = listAt(policy, 'status', 'triggers').find(
    (each) => names.includes(textAt(each, 'name')) && textAt(each, 'state') === 'Unknown',
  );
  return unknown ? `no queue can be evaluated: ${textAt(unknown, 'message')}` : '';
};

export const workers: Check = async (context) => {
  const { policies } = await policiesWhere(context, readsQueues);
  if (policies.length === 0) return [];
  const { missing, workers: found, withQueues } = await unobserved(context, policies);
  const naming = (await allPolicies(context)).policies.filter(({ metadata }) =>
    withQueues.has(metadata.namespace),
  );
  const unread = policyFindings(naming, 'warning', unreadQueueOf);
  if (missing)
    return [...unread, { state: 'unknown', says: `cannot look for workers: ${missing}` }];
  if (found.length === 0) return unread;
  const names = nameList(found.map(({ namespace, name }) => `${namespace}/${name}`));
  const finding: Finding = {
    state: 'note',
    says: `nothing shows whether these workers do their work: ${names}. They serve no requests and send no traces. For each that consumes a queue whose metrics are in Prometheus, name that queue`,
    mend: found
      .slice(0, MAX_COMMANDS)
      .map(
        ({ kind, namespace, name }) =>
          `kubectl annotate ${kind.toLowerCase()}/${name} -n ${namespace} ${QUEUE}=QUEUE_NAME`,
      ),
  };
  return [...unread, finding];
};
