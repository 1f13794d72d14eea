// SPDX-License-Identifier: Apache-2.0
// The undo of a deploy with more objects than the first admission policy checks, and with an operator that is killed.
import { describe, expect, it } from 'vitest';
import type { ApiRequest } from '../../../src/base/domain/cluster/cluster.ts';
import { IS_LONG } from '../../length.ts';
import { PLACE, say } from '../../model/people.ts';
import { DEPLOYMENTS } from '../../soak/cluster/objects.ts';
import { chartOf, contentOf, installed, liveContent, upgrade } from './chart-stage.ts';
import { BAD, type RevertStage, WEB } from './revert-stage.ts';

const broken = async (workloads: number) =>
  upgrade(await installed(chartOf(workloads, 1)), chartOf(workloads, 2));

describe('without the admission policy for more than four objects', () => {
  const uninstall = ({ server }: RevertStage) =>
    server.remove(
      { group: 'admissionregistration.k8s.io', resource: 'validatingadmissionpolicies' },
      { name: `${PLACE.name}-more-objects` },
    );

  it('four are undone', async () => {
    const stage = await broken(1);
    uninstall(stage);
    await (await stage.asked()).decide();
    expect([stage.action.phase, stage.records[0].spec.revert.objects.length]).toEqual([
      'Succeeded',
      4,
    ]);
  });

  it('no approval of six counts', async () => {
    const stage = await (await broken(2)).asked();
    uninstall(stage);
    say(stage.server, stage.records[0]);
    await stage.run(30);
    expect([stage.action.phase, stage.changed]).toEqual(['AwaitingApproval', []]);
  });
});

describe.each([
  ['finished', 'Succeeded', 1, 10],
  ['taken back because its last object is edited', 'Undone', 2, 18],
] as const)('an undo of ten objects is %s', (_, phase, version, changes) => {
  const run = async (isKilled: (point: string, request: ApiRequest) => boolean): Promise<void> => {
    const stage = await (await broken(4)).asked();
    const { objects } = stage.records[0].spec.revert;
    expect(objects).toHaveLength(10);
    const [chart, { name }] = [chartOf(4, version), objects.at(-1)];
    const edit = ({ spec }: (typeof chart)[number]) =>
      Object.assign(spec.template.spec.containers[0], { image: 'theirs' });
    if (phase === 'Undone') edit(chart.findLast(({ metadata }) => metadata.name === name));
    stage.afterWrite = (request) => {
      if (
        phase === 'Undone' &&
        request.resource === objects[0].resource &&
        stage.changed.length === 1
      )
        stage.server.update(DEPLOYMENTS, { ...WEB, name }, edit);
      const isOfUndo = request.group !== 'homeostat.dev' || request.resource === 'healingactions';
      const { phase: now, doneAt, steps } = stage.records[0].status;
      const point = [request.resource, now, doneAt?.length, !steps?.at(-1).observedAt].join();
      if (isOfUndo && isKilled(point, request)) stage.kill();
    };
    await stage.decide();
    const { status } = stage.records[0];
    expect([status.phase, stage.changed.length], status.message).toEqual([phase, changes]);
    expect(liveContent(stage, chart)).toEqual(chart.map(contentOf));
  };

  it('if the operator is killed before and after every write to them', async () => {
    const announced = new Set<string>();
    await run((_point, { resource, body }) => {
      if (resource !== 'healingactions') return resource !== 'secrets';
      // A write that is announced again after a kill must be sent at last.
      const { phase: now, steps } = Object(body).status ?? {};
      const { size } = announced;
      return steps !== undefined && announced.add(`${now} ${steps.at(-1)?.seq}`).size > size;
    });
    expect(announced.size).toBeGreaterThanOrEqual(changes);
  });

  // The kills of one run are so far apart that each meets an operator that has made whole writes of its own.
  it.runIf(IS_LONG)('if the operator is killed after any write', async () => {
    const points = new Set<string>();
    await run((point, { resource }) => resource !== 'secrets' && !points.add(point));
    expect(points.size).toBeGreaterThan(3 * changes);
    for (const own of Map.groupBy(points, (_, index) => index % 7).values()) {
      const left = new Set(own);
      await run((point) => left.delete(point));
      expect([...left]).toEqual([]);
    }
  });
});

it('takes an undo back if one of its writes stays denied', async () => {
  const [stage, chart] = [await (await broken(2)).asked(), chartOf(2, 2)];
  const last = stage.records[0].spec.revert.objects.at(-1);
  stage.isDenied = ({ verb, resource, name, dryRun }) =>
    verb === 'patch' && !dryRun && resource === last.resource && name === last.name;
  await stage.decide();
  expect(stage.records[0].status).toMatchObject({ phase: 'Undone', reason: 'Refused' });
  expect(liveContent(stage, chart)).toEqual(chart.map(contentOf));
});

it('leaves a corrected upgrade alone that comes between two writes', async () => {
  const [stage, chart] = [await (await broken(2)).asked(), chartOf(2, 3)];
  stage.afterWrite = ({ resource }) => {
    if (resource === 'deployments') upgrade(stage, chart).kill();
  };
  await stage.decide();
  expect(stage.records[0].status).toMatchObject({ phase: 'Failed', reason: 'TargetChanged' });
  expect(liveContent(stage, chart)).toEqual(chart.map(contentOf));
});

it('stops for a redeploy that changes only what it has already written, and asks again', async () => {
  const policy = { safety: { cooldown: { perTarget: '10s', perAction: '1s' } } };
  const chart = chartOf(2, 2);
  const stage = await upgrade(await installed(chartOf(2, 1), { policy }), chart).asked();
  stage.afterWrite = ({ resource }) => {
    if (resource !== 'deployments') return;
    stage.afterWrite = () => undefined;
    upgrade(stage, chart);
  };
  await stage.decide();
  expect(stage.records[0].status).toMatchObject({ phase: 'Failed', reason: 'TargetChanged' });
  expect(liveContent(stage, chart)).toEqual(chart.map(contentOf));
  await stage.run(600, () => stage.records[1]?.status);
  say(stage.server, stage.records.at(-1));
  await stage.run(10);
  expect(liveContent(stage, chart), stage.incident.message).toEqual(chartOf(2, 1).map(contentOf));
});

it('is not taken back for the failing pods of a redeploy during its rollout', async () => {
  const [stage, chart] = [await (await broken(1)).asked(), chartOf(1, 3)];
  const { spec } = chart.at(-1);
  Object.assign(spec, { strategy: { type: 'Recreate' } }).template.spec.containers[0].image = BAD;
  stage.afterWrite = ({ resource }) => void (resource === 'deployments' && upgrade(stage, chart));
  say(stage.server, stage.records[0]);
  await stage.run(60);
  expect(liveContent(stage, chart)).toEqual(chart.map(contentOf));
});
