// SPDX-License-Identifier: Apache-2.0
// Every field of `autoscale` changes what is written in one and the same story.
import { expect, it } from 'vitest';
import { autoscale } from '../../../src/api/autoscale.ts';
import { structuralSchema } from '../../../src/api/crd-schema.ts';
import { fieldRows } from '../../../tools/generate/schema-rows.ts';
import { ScalingWorld, SLO } from '../../model/scaling-world.ts';

const pace = () => ({
  stabilizationWindowSeconds: 10,
  policies: [{ type: 'Pods', value: 2, periodSeconds: 40 }],
});

const OTHERS: Readonly<Record<string, unknown>> = {
  'slo.latency': '300ms',
  'slo.percentile': 99.99,
  'slo.errorRate': '1%',
  'slo.concurrency': 8,
  minReplicas: 3,
  maxReplicas: 4,
  startup: '5m',
  expiry: '1m',
  ...Object.fromEntries(
    ['behavior.scaleUp', 'behavior.scaleDown'].flatMap((way) => [
      [`${way}.stabilizationWindowSeconds`, 60],
      [`${way}.selectPolicy`, 'Disabled'],
      [`${way}.policies[].type`, 'Percent'],
      [`${way}.policies[].value`, 1],
      [`${way}.policies[].periodSeconds`, 120],
    ]),
  ),
};

const writesWith = async (field?: string) => {
  const params = { slo: { ...SLO }, behavior: { scaleUp: pace(), scaleDown: pace() } };
  if (field !== undefined) {
    const path = field.replace('[]', '.0').split('.');
    const parent = path.slice(0, -1).reduce<object>((at, name) => Reflect.get(at, name), params);
    Reflect.set(parent, path.at(-1) ?? '', OTHERS[field]);
  }
  const world = new ScalingWorld({ autoscale: params });
  world.pipeline = (spans) =>
    spans.flatMap((span) => [
      span,
      { ...span, id: 2, status: 'error', weight: 0.02 * (span.weight ?? 1) },
    ]);
  for (let rate = 20; rate < 200; rate += 10) await world.run(10, rate);
  await world.run(240, 10);
  return world
    .writes()
    .map(({ atMs, request }) => [atMs, Reflect.get(request.body as object, 'spec')]);
};

const usual = await writesWith();

it('the story is the same each time', async () => {
  expect(await writesWith()).toEqual(usual);
});

it.each(Object.keys(OTHERS))('%s', async (field) => {
  expect(await writesWith(field)).not.toEqual(usual);
});

// The story's `behavior` leaves a surge no room.
it('only the fields of surges are left to surge.test.ts', () => {
  const all = fieldRows(structuralSchema(autoscale.params, 'a'), 'a').map(({ path }) =>
    path.slice(2),
  );
  expect(
    all.filter((path) => !Object.keys(OTHERS).some((field) => field.startsWith(path))),
  ).toEqual(['surge', 'surgeCostLimit']);
});
