// SPDX-License-Identifier: Apache-2.0
/** Says yes or no to an action that waits for a person, in the name of whoever calls. */
import { systemClock } from '../instrumentation/system-clock.ts';
import { apiVersionOf, collectionPath, type KubeObject } from '../kube/resource.ts';
import { textAt } from '../objects/raw-json.ts';
import { type Cluster, expectNamespace, whoAmI } from './cluster.ts';
import { EXIT, Failure } from './exit.ts';
import { KINDS } from './kinds.ts';
import type { Answer, Asked } from './subcommand.ts';

/** The operator looks at an approval within a second or two; a person does not wait much longer, in ms. */
const HEARD_MS = 10_000;
const LOOK_MS = 500;

const AWAITED = 'status.phase=AwaitingApproval';

/** Lists the records that last as long as their workload; an older installation has none. */
const lasting = async (
  cluster: Cluster,
  where: Omit<Parameters<Cluster['list']>[0], 'type'>,
): Promise<readonly KubeObject[]> => {
  const lists = await Promise.all(
    [KINDS.holds, KINDS.groups].map((type) => cluster.list({ type, ...where })),
  );
  return lists.flatMap(({ items }) => items);
};

const waiting = async (cluster: Cluster, namespace?: string): Promise<readonly KubeObject[]> => {
  const reading = await cluster.list({ type: KINDS.actions, namespace, fieldSelector: AWAITED });
  if (reading.missing !== '') throw new Failure(EXIT.finding, reading.missing);
  return [...reading.items, ...(await lasting(cluster, { namespace, fieldSelector: AWAITED }))];
};

/** Names of the actions that can be decided. */
export const waitingNames = async (asked: Asked): Promise<readonly string[]> => {
  const cluster = await asked.cluster();
  return (await waiting(cluster, cluster.namespace)).map(({ metadata }) => metadata.name);
};

/** Whoever copied a name may have left out its namespace. @throws Failure that names it */
const tellWhere = async (cluster: Cluster, name: string): Promise<void> => {
  // Who may not look into all namespaces is told of this one only.
  const { items } = await cluster.list({ type: KINDS.actions, fieldSelector: AWAITED });
  const found = items.find(({ metadata }) => metadata.name === name)?.metadata.namespace;
  if (found === undefined) return expectNamespace(cluster);
  const { namespace } = cluster;
  throw new Failure(
    EXIT.finding,
    `the action ${name} waits in ${found}, not in ${namespace}: add -n ${found}`,
  );
};

/** Reads a HealingAction, else the ReplicaHold or QuorumGroup of that name. */
const recordOf = async (
  cluster: Cluster,
  { namespace, name }: Readonly<Record<'namespace' | 'name', string>>,
): Promise<KubeObject | null> => {
  const action = await cluster.get(KINDS.actions, { namespace, name });
  if (action !== null) return action;
  const items = await lasting(cluster, { namespace });
  return items.find(({ metadata }) => metadata.name === name) ?? null;
};

const awaitedAction = async (cluster: Cluster, said: string): Promise<KubeObject> => {
  const { namespace } = cluster;
  const name = said.split('/').at(-1) ?? '';
  const action = await recordOf(cluster, { namespace, name });
  const phase = textAt(action, 'status', 'phase');
  if (action !== null && phase === 'AwaitingApproval') return action;
  if (action === null) await tellWhere(cluster, name);
  const others = (await waiting(cluster, namespace)).map(({ metadata }) => metadata.name);
  const hint = others.length === 0 ? 'nothing waits there' : `what waits is ${others.join(', ')}`;
  const why = action === null ? 'is not there' : `does not wait for anybody: it is ${phase}`;
  throw new Failure(EXIT.finding, `the action ${name} in ${namespace} ${why}; ${hint}`);
};

/** Waits until the operator says what became of it; `null`: it has not said in time. */
const heard = async (cluster: Cluster, approval: KubeObject): Promise<KubeObject | null> => {
  const { name, namespace = '' } = approval.metadata;
  for (const until = systemClock.monoMs() + HEARD_MS; systemClock.monoMs() < until; ) {
    const now = await cluster.get(KINDS.approvals, { namespace, name });
    if (textAt(now, 'status', 'result') !== '') return now;
    await systemClock.sleep(LOOK_MS);
  }
  return null;
};

/** What the action itself says it waits for, besides the question how to approve it; empty: nothing. */
const obstacle = async (cluster: Cluster, action: KubeObject): Promise<string> => {
  const { name, namespace = '' } = action.metadata;
  const now = await recordOf(cluster, { namespace, name });
  return textAt(now, 'status', 'message').replace(/(?:^|; )to approve [\s\S]*$/, '');
};

/** Creates the HealingApproval and tells whether it counted. */
export const decide = async (asked: Asked, decision: 'Approve' | 'Reject'): Promise<Answer> => {
  const cluster = await asked.cluster();
  const action = await awaitedAction(cluster, asked.args[0] ?? '');
  const { name, namespace = '', uid = '' } = action.metadata;
  const approver = await whoAmI(cluster);
  const { reason } = asked.options;
  const created = (await cluster.request({
    method: 'POST',
    path: collectionPath(KINDS.approvals, namespace),
    body: {
      apiVersion: apiVersionOf(KINDS.approvals),
      kind: KINDS.approvals.kind,
      metadata: { generateName: `${decision.toLowerCase()}-`, namespace },
      spec: {
        actionRef: { name, uid },
        decision,
        approver,
        ...(typeof reason === 'string' ? { reason } : {}),
      },
    },
  })) as KubeObject;
  const answer = await heard(cluster, created);
  const result = textAt(answer, 'status', 'result');
  const said = `${approver} ${decision === 'Approve' ? 'approved' : 'rejected'} ${name}`;
  const waitsFor = result === '' ? await obstacle(cluster, action) : '';
  const why = waitsFor === '' ? `${asked.program} doctor says why` : waitsFor;
  const shows = textAt(action, 'status', 'verdict') === '' ? 'why' : 'quorum';
  const told: Readonly<Record<string, string>> = {
    Counted: `${said}. To see what becomes of it: ${asked.program} ${shows} ${textAt(action, 'spec', 'workload', 'name')} -n ${namespace}`,
    Ignored: `${said}, and it does not count: ${textAt(answer, 'status', 'message')}`,
    '': `${said}. The operator has not taken it yet: ${why}`,
  };
  return {
    data: answer ?? created,
    print: (page) => page.beside(0, [], told[result] ?? said),
    code: result === 'Counted' ? EXIT.fine : EXIT.finding,
  };
};
