// SPDX-License-Identifier: Apache-2.0
// Suspending and resuming, on the objects that real Flux and Argo CD wrote in test/cluster/gitops/healing.long.test.ts.
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { GITOPS_KINDS, nameOf } from '../../../src/control/gitops/application.ts';
import { holdsBadTemplate } from '../../../src/control/gitops/bad-template.ts';
import { whyRevertIsMissed } from '../../../src/control/gitops/plain-revert.ts';
import {
  AUTOMATED,
  holdOf,
  isInEffect,
  resumePatch,
} from '../../../src/control/gitops/suspension.ts';
import type { RollbackParams } from '../../../src/control/healing/actions/undo/rollback/params.ts';
import {
  cannotSuspend,
  suspension,
} from '../../../src/control/healing/actions/undo/rollback/suspend.ts';
import type { ActionFacts } from '../../../src/control/healing/execute/action.ts';
import { withoutPurpose } from '../../../src/control/healing/suspension/decide.ts';
import { revertedAtMs } from '../../../src/kubernetes/objects/healing-action.ts';
import { at, textsAt } from '../../../src/kubernetes/objects/raw-json.ts';
import { ModelApiServer } from '../../../src/offline/simulate/api-server.ts';
import { mergePatch } from '../../../src/offline/simulate/patches.ts';
import { VirtualClock } from '../../../src/offline/simulate/virtual-clock.ts';
import { actFacts } from '../../unit/control/safety/valid-input.ts';

describe.each(['flux', 'flux-wait', 'helm', 'argo', 'argo-ssa'])('the run %s', (name) => {
  const file = new URL(`../../fixtures/gitops-runs/${name}.json`, import.meta.url);
  const { source, action, bad, suspended, fixed } = JSON.parse(readFileSync(file, 'utf8'));
  const ref = { ...action.spec.workload, namespace: name };
  const hold = holdOf(action, action.spec.suspension);
  const objectIn = (stage: typeof bad): unknown => stage.applications ?? stage.deployments;

  const answerAt = async (stage: typeof bad) => {
    const clock = new VirtualClock();
    const server = new ModelApiServer(clock);
    for (const [resource, object] of Object.entries<never>(stage)) {
      const [group = ''] = String(at(object, 'apiVersion')).split('/');
      server.put({ group, resource }, object);
    }
    const ports = { cluster: server.portFor('operator'), clock };
    return (await holdsBadTemplate(ports, source, ref, revertedAtMs(action))).answer;
  };

  it('is suspended as it was recorded', () => {
    const { resource } = GITOPS_KINDS[source.application.kind as keyof typeof GITOPS_KINDS];
    const facts: ActionFacts<RollbackParams> = {
      ...actFacts,
      params: { git: 'Suspend' },
      workload: { ...actFacts.workload, ref },
      read: { workload: bad.deployments },
      dependencies: { [nameOf(source.application)]: bad[resource] },
      argocd: { namespace: 'argocd', suspendable: [`argocd/${name}`] },
    };
    expect([cannotSuspend(facts), suspension(facts)]).toEqual([null, action.spec.suspension]);
  });

  it('may be suspended without access to Git, unless a revert would go unnoticed', () => {
    const kind: keyof typeof GITOPS_KINDS = source.application.kind;
    const facts = {
      release: source,
      application: bad[GITOPS_KINDS[kind].resource],
      workload: bad.deployments,
      goodTemplate: suspended.deployments.spec.template,
    };
    const isMissed = (change: object): boolean =>
      whyRevertIsMissed(mergePatch(facts, change) as typeof facts) !== null;
    const version = (value: string) => ({ metadata: { labels: { version: value } } });
    const inTemplate = { spec: { template: version('2') } };
    const from = (sourceKind: string, badDigest: string | null) => ({
      application: { spec: { sourceRef: { kind: sourceKind } } },
      release: { repository: null, badDigest },
    });
    const cases = [
      [{}, null],
      [{ release: null }, kind],
      [{ workload: inTemplate, goodTemplate: version('1') }, null],
      [{ workload: { ...inTemplate, ...version('2') }, goodTemplate: version('1') }, 'Application'],
      [{ release: { goodDigest: null } }, 'Kustomization'],
      [from('OCIRepository', 'bad'), null],
      [from('OCIRepository', null), 'Kustomization'],
      [from('Bucket', 'bad'), 'Kustomization'],
      [{ application: { status: { history: null } } }, 'HelmRelease'],
    ] as const;
    expect(cases.map(([change]) => isMissed(change))).toEqual(
      cases.map(([, missedBy]) => missedBy === kind),
    );
  });

  it('stays suspended while Git has the bad template', async () => {
    const read = { objects: [objectIn(suspended)], workload: suspended.deployments };
    const record = { ...action, status: { ...action.status, suspension: undefined } };
    expect(isInEffect(hold, read.objects[0])).toBe(true);
    expect(
      withoutPurpose({ record, suspension: record.spec.suspension, ...read, nowMs: 0 }),
    ).toBeNull();
    expect(await answerAt(suspended)).not.toBe('No');
  });

  it('is restored by the resume', () => {
    const settingsOf = (object: unknown) => [
      at(object, ...AUTOMATED),
      textsAt(object, 'metadata', 'labels'),
      Object.keys(textsAt(object, 'metadata', 'annotations')).filter((key) =>
        /homeostat/.test(key),
      ),
    ];
    const resumed = mergePatch(objectIn(fixed), resumePatch(hold, objectIn(fixed)));
    expect(settingsOf(objectIn(fixed))).not.toEqual(settingsOf(objectIn(bad)));
    expect(settingsOf(resumed)).toEqual(settingsOf(objectIn(bad)));
  });
});
