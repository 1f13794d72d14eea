// SPDX-License-Identifier: Apache-2.0
// A model's proposals on a real node, with the chart's roles and admission policies. No model runs: the test answers.
// In each namespace the probe of `web` calls `pricing`, and one of the two gets stuck. Nothing shows Homeostat which, so it
// requests a restart of `web`. The proposal is always to restart `pricing`.

import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it, type TestContext } from 'vitest';
import { runHomeostat } from '../../demo/explore.ts';
import { list, operatorWrites, podsOf } from '../../demo/observed.ts';
import { OPERATOR_NAMESPACE, setRealStage } from '../../demo/stage.ts';
import type { HealingAction } from '../../src/api/healing-action.ts';
import { type HealingProposal, isSettled, PROPOSALS } from '../../src/api/healing-proposal.ts';
import type { Incident } from '../../src/api/incident.ts';
import { ASK_MODEL } from '../../src/base/domain/cluster/marks.ts';
import { collectionPath } from '../../src/kubernetes/client/resource.ts';
import { pluginCommand, requestOf } from '../../src/kubernetes/objects/approval-request.ts';
import { isAwaitingApproval } from '../../src/kubernetes/objects/healing-action.ts';
import { ROOT } from '../docs/markdown.ts';
import { mcpClient } from '../rig/mcp-client.ts';
import { answers, startModelServer } from '../rig/model-server.ts';
import { apply, namespaceObject } from '../rig/operator/objects.ts';
import { reasonToSkipRealNode } from '../rig/real-node/requirements.ts';

const skip = await reasonToSkipRealNode();
if (skip !== undefined) console.warn(skip);

const IMAGE = 'stuck:1';
const AGENT = 'agent';
const LOGGED = 'waiting for the index';
/** A start that is closer to the fault would count as its cause. */
const HEALTHY_MS = 90_000;

const POLICY = {
  // A proposal asks even so.
  mode: 'Auto',
  targets: [{ name: 'all', kind: 'Deployment', selector: {} }],
  triggers: [{ name: 'outage', unavailable: { after: '10s' } }],
  actions: [{ name: 'try', restartWorkload: {} }],
  safety: { cooldown: { perTarget: '10s', perAction: '5s' } },
  verify: { initialDelay: '5s', window: '20s', interval: '5s' },
};

let stage: Awaited<ReturnType<typeof setRealStage>>;
let model: Awaited<ReturnType<typeof startModelServer>>;
let agentConfig: string;

const answerTo = (caseFile: string) => ({
  cause: 'Deployment/pricing',
  items: [1],
  sentence: 'The backend is stuck.',
  entry: /^- (restart:pod\/pricing-[-\w]+):/m.exec(caseFile)?.[1] ?? 'person',
  advice: null,
});

const kubectl = async (namespace: string, ...args: string[]): Promise<string> => {
  const { code, stdout, stderr } = await stage.cluster.kubectl(['-n', namespace, ...args]);
  expect(code, stderr).toBe(0);
  return stdout;
};

const incidentsIn = (namespace: string) => list<Incident>(stage, namespace, 'incidents');
const actionsIn = (namespace: string) => list<HealingAction>(stage, namespace, 'healingactions');
const proposalsIn = async (namespace: string) => {
  const path = collectionPath(PROPOSALS, namespace);
  return (await stage.cluster.request<{ items: HealingProposal[] }>('GET', path)).body.items;
};

const printState = async (namespace: string): Promise<void> => {
  const incidents = (await incidentsIn(namespace)).map(({ metadata, status }) => {
    const { state, reason, message, diagnosis, modelCalls } = status ?? {};
    return [metadata.name, { state, reason, message, diagnosis, modelCalls }];
  });
  const proposals = (await proposalsIn(namespace)).map(({ spec, status }) => [spec.entry, status]);
  const actions = (await actionsIn(namespace)).map(({ metadata, spec, status }) => {
    const { phase, reason, message, approval } = status ?? {};
    return [metadata.name, spec.workload.name, spec.proposal, { phase, reason, message, approval }];
  });
  const log = (await stage.operatorLogs())
    .split('\n')
    .filter((line) => line.includes(namespace) || /"(warn|error)"/i.test(line));
  const objects = [...incidents, ...proposals, ...actions].map((each) => JSON.stringify(each));
  const pods = await kubectl(namespace, 'get', 'pods');
  console.log([`Namespace ${namespace}:`, pods, ...objects, ...log].join('\n'));
};

const workload = (namespace: string, name: string, replicas: number, more: object) => {
  const [metadata, labels] = [{ namespace, name }, { app: name }];
  const container = {
    name: 'app',
    image: IMAGE,
    imagePullPolicy: 'Never',
    ports: [{ containerPort: 8080 }],
    resources: { requests: { cpu: '10m' }, limits: { memory: '256Mi' } },
    ...more,
  };
  const template = { metadata: { labels }, spec: { containers: [container] } };
  return [
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata,
      spec: { selector: labels, ports: [{ port: 8080 }] },
    },
    {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata,
      spec: { replicas, selector: { matchLabels: labels }, template },
    },
  ];
};

/** Deploys both, makes the pods of one stuck, and returns the name of the Incident. */
const breakShop = async (namespace: string, stuck: string, { onTestFailed }: TestContext) => {
  onTestFailed(() => printState(namespace));
  const probe = { periodSeconds: 2, timeoutSeconds: 5 };
  const metadata = { namespace, name: 'shop' };
  await apply(stage.cluster, [
    namespaceObject(namespace),
    { apiVersion: 'homeostat.dev/v1alpha1', kind: 'HealingPolicy', metadata, spec: POLICY },
    ...workload(namespace, 'pricing', 1, {
      readinessProbe: { ...probe, tcpSocket: { port: 8080 } },
    }),
    ...workload(namespace, 'web', 2, {
      env: [{ name: 'UPSTREAM', value: 'http://pricing:8080/' }],
      readinessProbe: { ...probe, httpGet: { port: 8080 } },
    }),
  ]);
  await kubectl(namespace, 'rollout', 'status', 'deployment/web', '--timeout=3m');
  await setTimeout(HEALTHY_MS);
  const addresses = await kubectl(
    namespace,
    'get',
    'pods',
    `-l=app=${stuck}`,
    '-o=jsonpath={.items[*].status.podIP}',
  );
  for (const address of addresses.split(' '))
    await fetch(`http://${address}:8080/`, { method: 'PUT', signal: AbortSignal.timeout(30_000) });
  return stage.cluster.waitFor(
    'web has an Incident',
    async () =>
      (await incidentsIn(namespace)).find(
        ({ spec, status }) => spec.subject.workload.name === 'web' && status?.diagnosis,
      )?.metadata.name,
  );
};

/** Runs the plugin as the administrator, whose kubeconfig has the same context as the agent's. */
const approve = async (command: string): Promise<void> => {
  const output = await runHomeostat(stage, command.split(' ').slice(2));
  expect(output).toMatch(/\bapproved\b/);
  expect(output).not.toMatch(/\bignored\b/);
};

const expectNoChange = async (namespace: string): Promise<void> =>
  expect(operatorWrites(await stage.cluster.audit.read(), namespace)).toEqual([]);

/** The last action has ended well, and both pods of `web` serve. */
const expectHealed = async (namespace: string, last: object): Promise<void> => {
  const succeeded = (await actionsIn(namespace)).filter(
    ({ status }) => status?.phase === 'Succeeded',
  );
  expect(succeeded).toMatchObject([{ spec: { mode: 'Approve', ...last } }]);
  const pods = await podsOf(stage, namespace, 'web');
  expect(pods.filter(({ isReady }) => isReady)).toHaveLength(2);
};

/** Proposes with only the chart's role for agents, runs the command that approves, and returns the final result. */
const proposeOverMcp = async (namespace: string, stuck: string, context: TestContext) => {
  const incident = await breakShop(namespace, stuck, context);
  const role = `--clusterrole=${OPERATOR_NAMESPACE}-homeostat-proposer`;
  await kubectl(namespace, 'create', 'rolebinding', AGENT, role, `--user=${AGENT}`);
  const flags = [`--kubeconfig=${agentConfig}`, '-n', namespace, '--read-logs', '--propose'];
  const main = join(ROOT, 'src/cli/main.ts');
  const { call } = await mcpClient([main, 'mcp', ...flags], {}, context.onTestFinished);
  const mayApprove = ['auth', 'can-i', 'create', 'healingapprovals', '-n', namespace];
  expect((await stage.cluster.kubectl(mayApprove, { kubeconfig: agentConfig })).stdout).toMatch(
    /^no/,
  );

  // The Incident names the backend a moment after it opens.
  const { file, caseFile } = await stage.cluster.waitFor('the menu has pricing', async () => {
    const result = await call('case_file', { incident });
    expect(answerTo(result.caseFile ?? '').entry, JSON.stringify(result)).not.toBe('person');
    return result;
  });
  expect(caseFile).toContain(LOGGED);
  const proposed = await call('propose', { file, ...answerTo(caseFile) });
  expect(proposed, JSON.stringify(proposed)).toMatchObject({ isError: false, proposer: AGENT });
  const until = (what: string, field: string, seconds: number) =>
    stage.cluster.waitFor(what, async () => {
      const state = await call('wait_for_verdict', { proposal: proposed.proposal, seconds });
      return (state[field] || state.isFinal || state.isError) && state;
    });
  const asking = await until('the proposal waits for approval', 'approval', 2);
  expect(asking, JSON.stringify(asking)).toHaveProperty('approval.command');
  await expectNoChange(namespace);
  await approve(asking.approval.command);
  return until('the proposal has a verdict', 'verdict', 40);
};

/** Approves each request that `isMeant` selects, until one has run. A request may be withdrawn and made again meanwhile. */
const approveUntil = async (
  namespace: string,
  isMeant: (action: HealingAction) => unknown,
): Promise<void> => {
  const approved = new Set<string>();
  await stage.cluster.waitFor('an approved action has run to its end', async () => {
    const meant = (await actionsIn(namespace)).filter(isMeant);
    for (const action of meant.filter(isAwaitingApproval)) {
      if (approved.has(action.metadata.name)) continue;
      await approve(pluginCommand(requestOf('healingaction', action)));
      approved.add(action.metadata.name);
    }
    return meant.some(({ status }) => status?.actedAt && status.finishedAt);
  });
};

describe.skipIf(skip !== undefined).concurrent('on a real node', () => {
  beforeAll(async () => {
    stage = await setRealStage({
      node: 'real',
      name: 'proposals',
      canRollBack: true,
      beforeInstall: async ({ hostIp }) => {
        const script = answers(({ caseFile }) => answerTo(caseFile));
        model = await startModelServer(script, { host: hostIp });
        return [`model.url=${model.url}`, 'model.name=scripted', 'readPodLogs=true'];
      },
      onProgress: console.log,
    });
    await stage.addProgram(IMAGE, join(import.meta.dirname, 'stuck-program.ts'));
    agentConfig = await stage.cluster.kubeconfigFor({ user: AGENT });
  });
  afterAll(() => Promise.all([model?.close(), stage?.stop()]));

  it("takes an MCP client's proposal through approval to a verified recovery", async (context) => {
    const result = await proposeOverMcp('by-mcp', 'pricing', context);
    expect(result, JSON.stringify(result)).toMatchObject({ verdict: 'Effective' });
    await expectHealed('by-mcp', { proposal: { proposer: AGENT } });
  });

  it("does the same with the endpoint's, which gets only the namespace that opted in", async (context) => {
    const namespace = 'by-endpoint';
    await breakShop(namespace, 'pricing', context);
    await kubectl(namespace, 'annotate', 'namespace', namespace, `${ASK_MODEL}=true`);
    const taken = await stage.cluster.waitFor('the operator has taken up a proposal', async () =>
      (await proposalsIn(namespace)).find((each) => each.status?.action || isSettled(each)),
    );
    expect(taken.spec).toMatchObject({
      source: 'scripted',
      entry: expect.stringContaining('pricing'),
    });
    expect(taken.status, taken.status?.message).toMatchObject({ result: 'Accepted' });
    await expectNoChange(namespace);
    await approveUntil(namespace, (action) => action.spec.proposal);
    const { status } = await stage.cluster.waitFor('the proposal has a verdict', async () =>
      (await proposalsIn(namespace)).find((each) => each.status?.verdict),
    );
    expect(status, status?.message).toMatchObject({ verdict: 'Effective' });
    const proposer = `system:serviceaccount:${OPERATOR_NAMESPACE}:homeostat`;
    await expectHealed(namespace, { proposal: { proposer } });
    expect(model.requests[0]?.caseFile).toContain(LOGGED);
    for (const { bytes } of model.requests) expect(bytes).not.toMatch(/by-mcp|mistaken/);
  });

  it('finds a wrong proposal ineffective, and goes on with its own next fix', async (context) => {
    const result = await proposeOverMcp('mistaken', 'web', context);
    expect(result, JSON.stringify(result)).toMatchObject({ verdict: 'Ineffective' });
    await approveUntil('mistaken', (action) => !action.spec.proposal);
    await expectHealed('mistaken', { workload: { name: 'web' } });
  });
});
