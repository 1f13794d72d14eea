// SPDX-License-Identifier: Apache-2.0
// A shard knows neither the pods nor the telemetry of services in other shards. The real engine diagnoses their faults.
import { describe, expect, it } from 'vitest';
import { isSure } from '../../src/base/domain/diagnosis/disturbance.ts';
import { type Fault, type Service, Shop } from '../bench/rca/shop.ts';
import { EXPORT_MS } from '../bench/rca/stage.ts';
import { ofLength } from '../length.ts';

const FAULTS = ofLength<readonly Fault[]>(
  ['errors', 'slow', 'replica'],
  ['errors', 'slow', 'down', 'frozen', 'rollout', 'query', 'replica', 'upstream'],
);
const SEEDS = ofLength([1, 2], [1, 2, 3, 4]);

const below = (service: Service): readonly Service[] => [
  service,
  ...service.callees.flatMap((each) => below(each.service)),
];

/** Moves services to another shard. */
const hide = ({ stage }: Shop, services: readonly Service[]): void => {
  const names = new Set(services.map(({ name }) => name));
  const [add, pod] = [stage.add.bind(stage), stage.pod.bind(stage)];
  stage.engine.apply(
    services.flatMap(({ pods }) => pods.map((podUid) => ({ kind: 'delete', podUid }))),
  );
  stage.add = (item) => void (names.has(item.service) || add(item));
  stage.pod = (sender, facts) => void (names.has(sender.service) || pod(sender, facts));
};

describe.each(SEEDS)('a fault beyond the border of a shard, in shop %i', (seed) => {
  it.each(FAULTS)('is Upstream, and never blamed on its victims: %s', async (fault) => {
    const isSampled = seed % 2 === 0;
    const shop = new Shop(
      seed,
      isSampled ? { size: 5, perSecond: 40, sampling: 0.04 } : { size: 4, perSecond: 3 },
    );
    const cause = shop.services.at(-1) as Service;
    hide(shop, below(cause));
    shop.stage.watch(['ErrorRate', 'Latency']);
    await shop.run(150_000);
    shop.inject(fault, cause, { share: 1, delayMs: 1_000 });
    const named = new Set<string>();
    for (let ms = 0; ms < 120_000; ms += EXPORT_MS) {
      await shop.run(EXPORT_MS);
      for (const { suspects } of shop.stage.disturbances().filter(isSure)) {
        const [{ party, kind }] = suspects;
        named.add(`${party.name} ${kind} ${party.workload?.name ?? 'outside'}`);
      }
    }
    expect([...named]).toEqual([`${cause.name} Upstream outside`]);
  });
});
