// SPDX-License-Identifier: Apache-2.0
// Requests fail after a change for which no rule of fit exists.
import { expect, it } from 'vitest';
import {
  ModelKubeStateMetrics,
  storeRevision,
  writeSecret,
} from '../../model/kube-state-metrics.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { backendStage } from './backend-stage.ts';
import { deployment, installed, upgrade } from './chart-stage.ts';
import { BAD, type RevertStage, WEB } from './revert-stage.ts';

type Stage = Awaited<ReturnType<typeof backendStage>>;

const APPLY = 'kubectl-client-side-apply';

const suspectsOf = ({ stage }: Pick<Stage, 'stage'>): readonly string[] =>
  stage.incident.changes.flatMap(({ suspect, type, name }: Json) =>
    suspect ? `${type} ${name}` : [],
  );

const undosOf = ({ requests }: Stage) => requests().filter((each) => each.startsWith('undo'));

/** `web` has an autoscaler, and goes from three replicas to two. */
const scaledDownBy = async (manager: string): Promise<Stage> => {
  const own = await backendStage();
  own.stage.server.put(
    { group: 'autoscaling', resource: 'horizontalpodautoscalers' },
    { metadata: WEB, spec: { scaleTargetRef: { kind: 'Deployment', name: 'web' } } },
  );
  own.stage.cluster.edit('web', { replicas: 2 }, manager);
  own.faults['web'] = () => (own.stage.cluster.workload('web').spec.replicas < 3 ? '' : undefined);
  return own;
};

it('suspects the replicas that a deploy took away, and asks to restore them despite an autoscaler', async () => {
  const own = await scaledDownBy(APPLY);
  await own.stage.asked();
  expect(suspectsOf(own)).toEqual(['Replicas web']);
  expect(own.diagnoses()).toMatchObject([{ doubt: expect.any(String) }]);
  expect(own.stage.incident.summary.cause).toMatch(/^Possibly .* scaled from 3 to 2/);
  expect(own.requests()).toEqual(['undo web AwaitingApproval']);
  await own.stage.decide();
  expect(own.requests()).toEqual(['undo web Succeeded']);
  expect(own.stage.cluster.workload('web').spec.replicas).toBe(3);
});

it("does not suspect the autoscaler's own scaling", async () => {
  const own = await scaledDownBy('kube-controller-manager');
  await own.stage.asked();
  expect([suspectsOf(own), undosOf(own)]).toEqual([[], []]);
});

it('does not suspect a deploy that coincides with the full volume of a backend', async () => {
  const own = await scaledDownBy(APPLY);
  const line = 'ERROR could not write to file "base/1": No space left on device';
  Object.assign(own.faults, { web: () => line, db: () => line });
  await own.stage.run(240, () => own.diagnoses().some(Boolean));
  await own.stage.run(30);
  expect(own.diagnoses()).toMatchObject([{ cause: { name: 'db', kind: 'Volume' } }]);
  expect([suspectsOf(own), undosOf(own)]).toEqual([[], []]);
});

const RELEASE = { ...WEB, name: 'shop' };
const LOGIN = { ...WEB, name: 'login' };

const api = (tag: string, checksum = 'a'): Json => {
  const manifest = deployment('api', tag, []);
  const { metadata, spec } = manifest.spec.template;
  manifest.spec.replicas = 3;
  metadata.annotations = { 'checksum/secret': checksum };
  spec.containers[0].env = [
    { name: 'KEY', valueFrom: { secretKeyRef: { name: LOGIN.name, key: 'key' } } },
  ];
  return manifest;
};

/** A Helm release whose workload `api` reads a Secret. Its upgrade has begun, and has changed that Secret. */
const withChangedSecret = async (): Promise<RevertStage> => {
  const prepare = (own: RevertStage) => {
    own.surroundings = { scrapes: new ModelKubeStateMetrics(own.server).scrapeOn(own.clock) };
    storeRevision(own.server, RELEASE);
    writeSecret(own.server, LOGIN, { key: 'a' });
  };
  const stage = await installed([api('1')], { prepare });
  await stage.run(240);
  storeRevision(stage.server, RELEASE);
  writeSecret(stage.server, LOGIN, { key: 'b' });
  return stage;
};

const automaticIn = ({ records }: RevertStage): readonly string[] =>
  records.flatMap(({ spec, status }) => (status.actedAt ? spec.step.name : []));

it('suspects the Secret of a deploy that changed nothing else, and does not act alone', async () => {
  const stage = await withChangedSecret();
  stage.cluster.configured = () => ({ startS: 3, crashAfterS: 1 });
  await upgrade(stage, [api('1', 'b')]).run(150);
  expect(suspectsOf({ stage })).toEqual(['Secret login']);
  expect(stage.incident.diagnosis).toMatchObject({
    cause: { name: 'api', kind: 'Configuration' },
    doubt: expect.any(String),
  });
  expect(automaticIn(stage)).toEqual([]);
});

it('blames a proven bad image, and not the Secret and the Helm revision that came with it', async () => {
  const stage = await withChangedSecret();
  await upgrade(stage, [api(BAD)]).run(180, () => automaticIn(stage).length > 0);
  expect(suspectsOf({ stage })).toEqual(['Template api']);
  expect(automaticIn(stage)).toEqual(['back']);
});
