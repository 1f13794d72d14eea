// SPDX-License-Identifier: Apache-2.0
// Objects as the real Flux and Argo CD wrote them; test/cluster/gitops/ownership.long.test.ts records them.
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import type { ApiReply } from '../../../src/base/domain/cluster/cluster.ts';
import { FLOOR } from '../../../src/base/domain/cluster/marks.ts';
import { GITOPS_KINDS } from '../../../src/control/gitops/application.ts';
import { leavesFieldAlone } from '../../../src/control/gitops/ignored-fields.ts';
import { handBackRequest } from '../../../src/control/scaling/owner/hand-back.ts';
import { SharedFields } from '../../../src/control/scaling/owner/shared-fields.ts';
import { at, countAt } from '../../../src/kubernetes/objects/raw-json.ts';
import {
  SCALERS,
  scalerAsOwner,
  workloadAsOwner,
} from '../../../src/kubernetes/objects/replica-owner.ts';
import type { ModelObject } from '../../../src/offline/simulate/api-server.ts';
import {
  DEPLOYERS,
  type Deployer,
  isOurs,
  needsTrial,
  type Recording,
  recordingFile,
  WANTED,
  WORKLOADS,
} from '../../fixtures/gitops/ownership-cases.ts';
import { trackOwnership } from '../../model/field-ownership.ts';
import { DEPLOYMENTS, HPAS, ScalingWorld, WEB } from '../../model/scaling-world.ts';

const textOf = (name: string): string =>
  readFileSync(recordingFile(DEPLOYERS.find((each) => each.name === name) as Deployer), 'utf8');
const recordingOf = (name: string): Recording => JSON.parse(textOf(name));
const FORBIDDEN = { kind: 'refused', status: 403, message: 'forbidden' } as ApiReply;
const found = (body: unknown) => ({ kind: 'ok', status: 200, body }) as ApiReply;

const ownerOf = (raw: unknown) =>
  at(raw, 'kind') === 'Deployment'
    ? workloadAsOwner(
        raw,
        { ...DEPLOYMENTS, ...WEB, version: 'v1' },
        countAt(raw, 1, 'spec', 'replicas'),
      )
    : // The items of a list have no `apiVersion` and `kind`.
      scalerAsOwner({
        type: SCALERS[0],
        raw: { metadata: at(raw, 'metadata'), spec: at(raw, 'spec') },
      });

/** An API server that gives one answer for every Application. */
const serverWith = (reply: ApiReply) => {
  const state = { requests: 0, nowMs: 0, reply };
  const send = async () => {
    state.requests += 1;
    return state.reply;
  };
  const clock = { wallMs: () => state.nowMs, monoMs: () => state.nowMs };
  const shared = new SharedFields({ cluster: { send }, clock }, 'argocd');
  const resolve = async (raw: unknown) => {
    const fact = await shared.resolve(ownerOf(raw));
    return fact.kind === 'known' ? fact.value : null;
  };
  return { state, resolve };
};

describe.each(DEPLOYERS)('$name', (deployer) => {
  const { application, deployed, redeployed } = recordingOf(deployer.name);
  const tool = deployer.kind === 'Application' ? 'Argo CD' : 'Flux';

  it.each(WORKLOADS)('$name: only a field that Git sets is left to it', async (workload) => {
    const { resolve } = serverWith(found(application));
    const isWritten = isOurs(deployer, workload) || needsTrial(deployer, workload);
    for (const objects of [deployed, redeployed])
      expect(await resolve(objects[workload.name])).toMatchObject({
        managedBy: isWritten ? null : tool,
      });
  });

  it('a floor outlasts deploys, with or without the Application, and keeps the minimum to return to', async () => {
    for (const { name, inGit } of WORKLOADS.filter(
      (each) => each.field === 'minReplicas' && isOurs(deployer, each),
    )) {
      const raw = redeployed[name];
      for (const reply of [found(application), FORBIDDEN])
        expect(await serverWith(reply).resolve(raw)).toMatchObject({
          managedBy: null,
          value: WANTED,
          bounds: { min: inGit ?? 1 },
        });
      // Whoever got our annotation would remove it in the next sync.
      expect(handBackRequest({ type: SCALERS[0], raw })).toBeNull();
    }
  });
});

describe.each(['argo-client', 'argo-server'])('%s with a shared field', (name) => {
  const { application, deployed, redeployed } = recordingOf(`${name}-respect`);
  const unshared = { ...(application as object), spec: at(recordingOf(name).application, 'spec') };

  it('is only advised while the Application cannot be read, and asks again after a minute', async () => {
    const { state, resolve } = serverWith(FORBIDDEN);
    await resolve(deployed['hpa-2']);
    state.reply = found(application);
    expect([await resolve(deployed['hpa-2']), state.requests]).toMatchObject([
      { managedBy: 'Argo CD' },
      1,
    ]);
    state.nowMs = 60_000;
    expect(await resolve(deployed['hpa-2'])).toMatchObject({ managedBy: null });
  });

  it('is unknown when the read fails', async () => {
    const { resolve } = serverWith({ ...FORBIDDEN, status: 500 } as ApiReply);
    expect(await resolve(redeployed['hpa-2'])).toBeNull();
  });

  it('takes the value of a floor for that of Git when the field is not shared', async () => {
    expect(await serverWith(found(unshared)).resolve(redeployed['hpa-2'])).toMatchObject({
      managedBy: 'Argo CD',
      floor: { before: WANTED },
      bounds: { min: WANTED },
    });
  });
});

it.each([
  [true, {}],
  [true, { group: '*', kind: '*', ...WEB }],
  [false, { group: '' }],
  [false, { kind: 'StatefulSet' }],
  [false, { name: 'other' }],
  [false, { namespace: 'other' }],
  [false, { jsonPointers: ['/spec/paused'], managedFieldsManagers: ['homeostat'] }],
])('a rule of `ignoreDifferences` counts: %s, for %j', (counts, change) => {
  const rule = { group: 'apps', kind: 'Deployment', jsonPointers: ['/spec/replicas'], ...change };
  const syncPolicy = { syncOptions: ['RespectIgnoreDifferences=true'] };
  const object = { apiVersion: 'apps/v1', kind: 'Deployment', metadata: WEB };
  expect(
    leavesFieldAlone({ spec: { syncPolicy, ignoreDifferences: [rule] } }, object, 'replicas'),
  ).toBe(counts);
});

describe('the whole loop', () => {
  /** A world whose HPA is the recorded one, under the world's names. `deploy` restores what the tool manages. */
  const worldWith = (deployer: string, workload: string) => {
    const text = textOf(deployer)
      .replaceAll(deployer, WEB.namespace)
      .replaceAll(workload, WEB.name);
    const { application, deployed }: Recording = JSON.parse(text);
    const { metadata, spec } = deployed[WEB.name] as ModelObject;
    const world = new ScalingWorld({ autoscale: { minReplicas: 4 } });
    world.server.put(GITOPS_KINDS.Application, application as ModelObject);
    trackOwnership(world.server, 'nobody', 'Update');
    const deploy = () =>
      world.server.update(HPAS, WEB, (hpa) => {
        const annotations = { ...hpa.metadata.annotations, ...metadata.annotations };
        Object.assign(hpa.metadata, { annotations, managedFields: at(metadata, 'managedFields') });
        hpa.spec = spec;
      });
    deploy();
    const state = async () => {
      await world.run(15);
      return [world.status.phase, world.hpa.spec.minReplicas];
    };
    return { world, deploy, state };
  };

  it('raises a field that the Application shares', async () => {
    expect(await worldWith('argo-server-respect', 'hpa-2').state()).toEqual(['Holding', 4]);
  });

  it('learns from one revert that a chart sets the default value, until the policy changes', async () => {
    const { world, deploy, state } = worldWith('helm-client-drift-enabled', 'hpa-1');
    expect(await state()).toEqual(['Holding', 4]);
    deploy();
    expect(await state()).toEqual(['Advising', 1]);
    world.restart();
    expect([...(await state()), world.status.wanted]).toEqual(['Advising', 1, 4]);
    expect(world.hpa.metadata.annotations).not.toHaveProperty([FLOOR]);
    world.edit(() => undefined);
    expect(await state()).toEqual(['Holding', 4]);
  });
});
