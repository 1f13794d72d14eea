// SPDX-License-Identifier: Apache-2.0
// Requests fail after a change for which no rule of fit exists.
import { expect, it } from 'vitest';
import type { Json } from '../../soak/cluster/objects.ts';
import { backendStage } from './backend-stage.ts';
import { WEB } from './revert-stage.ts';

type Stage = Awaited<ReturnType<typeof backendStage>>;

const APPLY = 'kubectl-client-side-apply';

const suspectsOf = ({ stage }: Stage): readonly string[] =>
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
